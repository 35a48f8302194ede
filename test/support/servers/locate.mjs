import { accessSync, constants, existsSync, readdirSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';

/**
 * Returns the full path of a program, if the program and its other files exist.
 *
 * @param {import('./programs.js').ProgramLookup} lookup
 * @param {NodeJS.ProcessEnv} env
 */
export function findProgram({ program, files = [], findServer, folders }, env) {
  if (findServer && !findServer(env)) return undefined;
  return files.every((file) => existsSync(file)) ? locate(program, env, folders) : undefined;
}

/**
 * Returns the full path of a program on the PATH or, failing that, in one of the extra folders.
 *
 * @param {string} program a name, or a full path
 * @param {NodeJS.ProcessEnv} env
 * @param {readonly string[]} extraFolders
 */
export function locate(program, env, extraFolders = []) {
  const onPath = (env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  const folders = [...onPath, ...extraFolders.flatMap(expandVersions)];
  return folders.map((folder) => resolve(folder, program)).find(isExecutable);
}

/** Expands a folder pattern in which `*` stands for a version. The highest version comes first. */
function expandVersions(pattern) {
  const [parent = '', rest] = pattern.split('*');
  if (rest === undefined) return [pattern];
  try {
    const names = readdirSync(parent).sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
    return names.map((name) => join(parent, name, rest));
  } catch {
    return [];
  }
}

function isExecutable(file) {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
