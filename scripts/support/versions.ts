// Reads the declarations in test/versions.mjs.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Version, VERSIONS as DECLARED } from '../../test/versions.mjs';
import { readManifest } from './manifest.ts';
import { ROOT, ScriptError } from './script.ts';

export type VersionName = keyof typeof DECLARED;

export const VERSIONS: Record<VersionName, Version> = DECLARED;
export const VERSION_NAMES = Object.keys(VERSIONS) as VersionName[];

function toVersionName(name: string): VersionName {
  if (Object.hasOwn(VERSIONS, name)) return name as VersionName;
  throw new ScriptError(`Unknown version "${name}". Use "all" alone, or any of: ${VERSION_NAMES.join(', ')}.`, 2);
}

/**
 * Returns the names of the versions that a run tests.
 *
 * @param selection the value of `--with` or LOCKED_WITH
 * @throws ScriptError if a name is unknown, or the selection has several versions of NestJS
 */
export function selectVersions(selection = ''): VersionName[] {
  if (selection === 'all') return VERSION_NAMES.filter((name) => !VERSIONS[name].packages);

  const named = [...new Set(selection.split(','))].filter(Boolean).map(toVersionName);
  if (named.filter((name) => VERSIONS[name].group === 'nestjs').length > 1) {
    throw new ScriptError('A run can have only one version of NestJS.', 2);
  }
  const replacedGroups = named.map((name) => VERSIONS[name].group);
  const isKept = ({ isDefault, group }: Version) => isDefault && !replacedGroups.includes(group);
  return VERSION_NAMES.filter((name) => named.includes(name) || isKept(VERSIONS[name]));
}

/** Returns the one of these versions whose `packages` differ from the installed ones, if there is one. */
export function findUninstalled(names: readonly VersionName[]): VersionName | undefined {
  const isInstalled = ([name, wanted]: [string, number | string]) => {
    const folder = join(ROOT, 'node_modules', name);
    return existsSync(join(folder, 'package.json')) && readManifest(folder).version.startsWith(`${wanted}.`);
  };
  return names.find((name) => !Object.entries(VERSIONS[name].packages ?? {}).every(isInstalled));
}

/** Returns the versions that a run of these specs has tested. One with a `tag` and no `needs` runs only in that tag's specs. */
export function listTested(selected: readonly string[], specs: readonly string[]): VersionName[] {
  return VERSION_NAMES.filter((name) => {
    const { tag, needs } = VERSIONS[name];
    if (tag === undefined) return selected.includes(name);
    const hasTagRun = specs.some((spec) => spec.endsWith(`.${tag}.spec.ts`));
    return hasTagRun || (needs !== undefined && selected.includes(name));
  });
}

/** Returns the line of a summary that names the versions besides `tested`. */
export function describeLeftOut(tested: readonly string[]): string {
  const titles = VERSION_NAMES.filter((name) => !tested.includes(name)).map((name) => VERSIONS[name].title);
  return `Versions left out (see test/versions.mjs): ${titles.join(', ') || 'none'}`;
}
