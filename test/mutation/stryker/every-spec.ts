/*
 * All specs of core and keys as one file, for Stryker: Jest's world, and the code under test, are loaded once in each of
 * thousands of runs, and not once per spec.
 */
import { readdirSync } from 'node:fs';

/** Left out are those of random values: whether they notice a change is a matter of luck, and they take their time. */
const IS_SAME_EACH_TIME = /^(?!.*\.(property|fuzz)\.).*\.spec\.ts$/;

for (const folder of ['core', 'keys']) {
  const home = new URL(`../../unit/${folder}/`, import.meta.url);
  for (const file of readdirSync(home).sort()) {
    if (IS_SAME_EACH_TIME.test(file)) await import(new URL(file, home).href);
  }
}
