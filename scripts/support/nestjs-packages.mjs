import { ScriptError } from './script.mjs';

/** No spec loads the CLI, and `@nestjs/observe` has no separate version for an older NestJS. */
const UNCHANGED = ['@nestjs/cli', '@nestjs/observe'];

/**
 * Returns the packages to install for an older NestJS.
 *
 * @param {{ devDependencies: object }} manifest
 * @param {Record<string, number>} majors the `packages` of its entry in test/versions.mjs
 * @throws ScriptError if the manifest has a NestJS package that `majors` does not list
 */
export function listDowngrades({ devDependencies }, majors) {
  const names = Object.keys(devDependencies).filter((name) => name.startsWith('@nestjs/') && !UNCHANGED.includes(name));
  const unknown = names.filter((name) => !(name in majors));
  if (unknown.length > 0) {
    throw new ScriptError(`Add the version of ${unknown.join(', ')} to test/versions.mjs.`);
  }
  const downgrades = Object.entries(majors).map(([name, major]) => ({ name, argument: `${name}@${major}` }));
  return [...downgrades, { name: 'cron', follows: '@nestjs/schedule' }];
}
