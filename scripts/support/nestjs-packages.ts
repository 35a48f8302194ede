import type { Manifest } from './manifest.ts';
import { ScriptError } from './script.ts';
import type { Replacement } from './test-with-packages.ts';

/** No spec loads the CLI, and `@nestjs/observe` has no separate version for an older NestJS. */
const UNCHANGED = ['@nestjs/cli', '@nestjs/observe'];

/**
 * Returns the packages to install for an older NestJS.
 *
 * @param versions the `packages` of its entry in test/versions.mjs
 * @throws ScriptError if the manifest has a NestJS package that `versions` must list, but does not
 */
export function listDowngrades(
  { devDependencies = {} }: Pick<Manifest, 'devDependencies'>,
  versions: Record<string, number | string>,
  { keepsOtherPackages = false } = {},
): Replacement[] {
  const names = Object.keys(devDependencies).filter((name) => name.startsWith('@nestjs/') && !UNCHANGED.includes(name));
  const unknown = names.filter((name) => !(name in versions));
  if (unknown.length > 0 && !keepsOtherPackages) {
    throw new ScriptError(`Add the version of ${unknown.join(', ')} to test/versions.mjs.`);
  }
  const downgrades = Object.entries(versions).map(([name, version]) => ({ name, argument: `${name}@${version}` }));
  return [...downgrades, { name: 'cron', follows: '@nestjs/schedule' }];
}
