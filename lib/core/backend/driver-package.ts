import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { LockBackendError, LockOptionsError } from '../contract/errors.js';

/** Versions of a driver that a store works with. */
export type VersionRequirement = { readonly minimum: string } | { readonly exact: string };

/**
 * Looks at the version of a driver that is installed. The ranges in package.json cannot: an optional package that fits none of
 * them keeps npm from installing us, also in applications that use it for something else.
 *
 * @throws LockBackendError which names the version that is needed
 */
export function checkDriverVersion(name: string, needed: VersionRequirement, backend: string): void {
  const version = installedVersion(name);
  if (version === undefined) return;
  const fits = 'exact' in needed ? version === needed.exact : !isOlder(version, needed.minimum);
  if (fits) return;
  const wanted = 'exact' in needed ? `exactly ${needed.exact}` : `${needed.minimum} or newer`;
  throw new LockBackendError(`${name} ${version} is installed, but locks need ${wanted}.`, {
    backend,
    outcome: 'not-applied',
  });
}

/**
 * Throws what is to be told when a driver could not be loaded.
 *
 * @throws LockOptionsError with the command that installs `packages`, when one is missing; else `cause`
 */
export function throwDriverLoadError(cause: unknown, option: string, packages: string): never {
  if (!isModuleNotFound(cause)) throw cause;
  throw new LockOptionsError(option, `needs packages that are not installed: npm install ${packages}`, { cause });
}

/**
 * Nothing where it cannot be read: the drivers of a bundle have no package.json. What is wrong with a package is said by itself
 * when it is loaded.
 */
function installedVersion(name: string): string | undefined {
  const here = import.meta.url as string | undefined;
  if (here === undefined) return undefined;
  try {
    const main = createRequire(here).resolve(name);
    const folder = join('node_modules', name);
    const root = main.slice(0, main.lastIndexOf(folder) + folder.length);
    // As a file: `mysql2` 2 and some versions of `pg` do not export theirs.
    return (JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version?: string }).version;
  } catch {
    return undefined;
  }
}

/** Whether an import failed because there is no such package. */
export function isModuleNotFound(error: unknown): boolean {
  const { code } = Object(error) as { code?: unknown };
  return code === 'ERR_MODULE_NOT_FOUND' || code === 'MODULE_NOT_FOUND';
}

/** "5.4.2-beta.1" counts as 5.4.2. */
function isOlder(version: string, least: string): boolean {
  const [have, want] = [version, least].map((text) => text.split(/[.+-]/, 3).map(Number));
  const at = want?.findIndex((number, i) => number !== have?.[i]) ?? -1;
  return at >= 0 && (have?.[at] ?? 0) < (want?.[at] ?? 0);
}
