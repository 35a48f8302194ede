// Reads the declarations in test/versions.mjs.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { VERSIONS as DECLARED } from '../../test/versions.mjs';
import { ROOT, ScriptError } from './script.ts';

/** @type {Record<string, import('../../test/versions.mjs').Version>} */
export const VERSIONS = DECLARED;
export const VERSION_NAMES = Object.keys(VERSIONS);

/**
 * Returns the names of the versions that a run tests.
 *
 * @param {string} [selection] the value of `--with` or LOCKED_WITH
 * @throws ScriptError if a name is unknown, or the selection has several versions of NestJS
 */
export function selectVersions(selection = '') {
  if (selection === 'all') return VERSION_NAMES.filter((name) => !VERSIONS[name].packages);

  const named = [...new Set(selection.split(','))].filter(Boolean);
  for (const name of named) {
    if (!VERSION_NAMES.includes(name)) {
      throw new ScriptError(`Unknown version "${name}". Use "all" alone, or any of: ${VERSION_NAMES.join(', ')}.`, 2);
    }
  }
  if (named.filter((name) => VERSIONS[name].group === 'nestjs').length > 1) {
    throw new ScriptError('A run can have only one version of NestJS.', 2);
  }
  const replacedGroups = named.map((name) => VERSIONS[name].group);
  const isKept = ({ isDefault, group }) => isDefault && !replacedGroups.includes(group);
  return VERSION_NAMES.filter((name) => named.includes(name) || isKept(VERSIONS[name]));
}

/** Returns the one of these versions whose `packages` differ from the installed ones, if there is one. */
export function findUninstalled(names) {
  const isInstalled = ([name, wanted]) => {
    const manifest = join(ROOT, 'node_modules', name, 'package.json');
    if (!existsSync(manifest)) return false;
    const { version } = JSON.parse(readFileSync(manifest, 'utf8'));
    return version.startsWith(`${wanted}.`);
  };
  return names.find((name) => !Object.entries(VERSIONS[name].packages ?? {}).every(isInstalled));
}

/** Returns the versions that a run of these specs has tested. One with a `tag` and no `needs` runs only in that tag's specs. */
export function listTested(selected, specs) {
  return VERSION_NAMES.filter((name) => {
    const { tag, needs } = VERSIONS[name];
    if (tag === undefined) return selected.includes(name);
    const hasTagRun = specs.some((spec) => spec.endsWith(`.${tag}.spec.ts`));
    return hasTagRun || (needs !== undefined && selected.includes(name));
  });
}

/** Returns the line of a summary that names the versions besides `tested`. */
export function describeLeftOut(tested) {
  const titles = VERSION_NAMES.filter((name) => !tested.includes(name)).map((name) => VERSIONS[name].title);
  return `Versions left out (see test/versions.mjs): ${titles.join(', ') || 'none'}`;
}
