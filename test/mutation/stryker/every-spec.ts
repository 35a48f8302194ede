/*
 * Combines the unit specs of core and keys into one file for Stryker. Each of the thousands of runs then loads the Jest
 * environment and the code under test once, instead of once per spec.
 */
import { readdirSync } from 'node:fs';

/** Excludes the property and fuzz specs: they are slow, and whether they detect a mutant depends on chance. */
const DETERMINISTIC_SPEC = /^(?!.*\.(property|fuzz)\.).*\.spec\.ts$/;

for (const folder of ['core', 'keys']) {
  const folderUrl = new URL(`../../unit/${folder}/`, import.meta.url);
  for (const file of readdirSync(folderUrl).sort()) {
    if (DETERMINISTIC_SPEC.test(file)) await import(new URL(file, folderUrl).href);
  }
}
