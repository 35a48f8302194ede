import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { LockBackendError, LockOptionsError } from '../contract/errors.js';

/** The driver versions that a backend supports. */
export type VersionRequirement =
  | { readonly minimum: string }
  | { readonly exact: readonly [recommended: string, ...others: string[]] };

/**
 * Checks the installed version of a driver at run time. Version ranges in package.json cannot do this: npm refuses to
 * install this library if an optional peer dependency is out of range, even if the application does not use that driver
 * for locks.
 *
 * @throws LockBackendError that names the required version
 */
export function checkDriverVersion(name: string, requirement: VersionRequirement, backend: string): void {
  const version = readInstalledVersion(name);
  if (version === undefined) return;
  const isSupported =
    'exact' in requirement ? requirement.exact.includes(version) : !isOlder(version, requirement.minimum);
  if (isSupported) return;

  // Without `--save-exact`, npm saves a range, which allows the driver's next release.
  const advice =
    'exact' in requirement
      ? `exactly ${requirement.exact.join(' or ')}. Run: npm install --save-exact ${name}@${requirement.exact[0]}`
      : `${requirement.minimum} or newer. Install a supported version of ${name}.`;
  throw new LockBackendError(`${name} ${version} is installed, but nestjs-locked requires ${advice}`, {
    backend,
    outcome: 'not-applied',
  });
}

/**
 * Reports a failed import of a driver.
 *
 * @throws LockOptionsError with the command that installs `packages`, if a package is missing. Otherwise rethrows
 * `cause`
 */
export function throwDriverLoadError(cause: unknown, option: string, packages: string): never {
  if (!isModuleNotFound(cause)) throw cause;
  throw new LockOptionsError(option, `requires packages that are not installed. Run: npm install ${packages}`, {
    cause,
  });
}

/**
 * Returns `undefined` if the version cannot be read, for example because a bundled driver has no package.json. A
 * missing or broken package reports its own error when it is imported.
 */
function readInstalledVersion(name: string): string | undefined {
  const moduleUrl = import.meta.url as string | undefined;
  if (moduleUrl === undefined) return undefined;

  try {
    const main = createRequire(moduleUrl).resolve(name);
    const folder = join('node_modules', name);
    const root = main.slice(0, main.lastIndexOf(folder) + folder.length);
    // Read the file directly: `mysql2` 2 and some versions of `pg` do not export their package.json.
    return (JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version?: string }).version;
  } catch {
    return undefined;
  }
}

/** Whether an import failed because the package is not installed. */
export function isModuleNotFound(error: unknown): boolean {
  const { code } = Object(error) as { code?: unknown };
  return code === 'ERR_MODULE_NOT_FOUND' || code === 'MODULE_NOT_FOUND';
}

/** Compares major, minor and patch only: "5.4.2-beta.1" counts as 5.4.2. */
function isOlder(version: string, minimum: string): boolean {
  const [actual, required] = [version, minimum].map((text) => text.split(/[.+-]/, 3).map(Number));
  const firstDifference = required?.findIndex((number, i) => number !== actual?.[i]) ?? -1;
  return firstDifference >= 0 && (actual?.[firstDifference] ?? 0) < (required?.[firstDifference] ?? 0);
}
