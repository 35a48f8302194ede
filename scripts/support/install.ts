// Runs before any package is installed, so it may only import Node's own modules.
import { spawnSync, type SpawnSyncOptions } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readLockFile } from './manifest.ts';
import { ROOT, ScriptError } from './script.ts';

const CI_OPTIONS = [
  ...['--include=dev', '--prefer-offline', '--loglevel=error'],
  // Report an unreachable registry within seconds. The default back-off takes 70 seconds.
  ...['--fetch-retry-mintimeout=1000', '--fetch-retry-maxtimeout=5000'],
];
const REGISTRY_SETTING =
  /^npm_config_(@|\/\/|registry|cache|userconfig|globalconfig|ca(file)?$|strict_ssl|(https?_|no_?)?proxy)/i;

/** Keeps the registry settings of an outer npm process and drops its other options (`json`, `omit`, `dry_run` …). */
export function innerEnvironment(env = process.env): NodeJS.ProcessEnv {
  const isKept = (name: string) => !/^npm_config_/i.test(name) || REGISTRY_SETTING.test(name);
  return Object.fromEntries(Object.entries(env).filter(([name]) => isKept(name)));
}

/**
 * Runs `npm ci` in a folder of the repository, unless its `node_modules` already matches its lock file.
 *
 * @returns a note for `stage()`
 */
export function install(folder = '.'): string {
  const cwd = join(ROOT, folder);
  if (matchesLockFile(cwd)) return '(up to date)';
  console.error(`Installing the packages of ${join(folder, 'package-lock.json')} …`);
  const args = ['ci', ...CI_OPTIONS, '--ignore-scripts'];
  const options: SpawnSyncOptions = {
    cwd,
    env: innerEnvironment(),
    stdio: ['ignore', 2, 2],
    shell: process.platform === 'win32',
  };
  const { status } = spawnSync('npm', args, options);
  if (status === 0) return '';
  throw new ScriptError(
    'npm ci failed, see above. If the registry was unreachable, check the network and npm’s proxy settings.',
  );
}

/** npm records what it has installed in `node_modules/.package-lock.json`. */
export function matchesLockFile(folder: string): boolean {
  const record = join(folder, 'node_modules/.package-lock.json');
  if (!existsSync(record)) return false;
  const [locked, installed] = [readLockFile(join(folder, 'package-lock.json')), readLockFile(record)];
  return (
    Object.entries(locked).every(([path, { optional }]) => path === '' || optional || path in installed) &&
    Object.entries(installed).every(([path, { version }]) => locked[path]?.version === version)
  );
}
