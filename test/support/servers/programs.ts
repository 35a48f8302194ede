import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants, existsSync, readdirSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import type { ProgramDefinition } from './server-definition.js';

/** Where to find a program, and which packages provide it. */
export type ProgramLookup = Pick<ProgramDefinition, 'program' | 'packages' | 'files' | 'folders'>;

/** Returns the full path of a program. Installs the program first if that is necessary, possible and allowed. */
export async function findOrInstall(definition: ProgramLookup, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  return (
    find(definition, env) ?? ((await installPackages(definition.packages, env)) ? find(definition, env) : undefined)
  );
}

function find({ program, files = [], folders }: ProgramLookup, env: NodeJS.ProcessEnv): string | undefined {
  return files.every((file) => existsSync(file)) ? locate(program, env, folders) : undefined;
}

/** Returns the full path of a program on the PATH or, failing that, in one of the extra folders. */
export function locate(
  program: string,
  env: NodeJS.ProcessEnv,
  extraFolders: readonly string[] = [],
): string | undefined {
  const onPath = (env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  const folders = [...onPath, ...extraFolders.flatMap(expandVersions)];
  return folders.map((folder) => join(folder, program)).find(isExecutable);
}

/** Expands a folder pattern in which `*` stands for a version. The highest version comes first. */
function expandVersions(pattern: string): string[] {
  const [parent = '', rest] = pattern.split('*');
  if (rest === undefined) return [pattern];
  try {
    const names = readdirSync(parent).sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
    return names.map((name) => join(parent, name, rest));
  } catch {
    return [];
  }
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Installs Debian packages if that is possible and allowed. Returns whether they are now installed. */
export async function installPackages(packages: readonly string[], env: NodeJS.ProcessEnv): Promise<boolean> {
  if (process.platform !== 'linux') return false;
  const child = spawn('/bin/sh', [resolve('scripts/apt-install.sh'), ...packages], { env, stdio: ['ignore', 2, 2] });
  const [code] = (await once(child, 'close')) as [number | null];
  return code === 0;
}
