import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { assertDeclared } from './assert-declared.mjs';
import { findProgram } from './locate.mjs';
import type { ProgramDefinition } from './server-definition.js';

export { locate } from './locate.mjs';

/** Where to find a program, and which packages provide it. */
export type ProgramLookup = Pick<ProgramDefinition, 'program' | 'packages' | 'files' | 'findServer' | 'folders'>;

/**
 * Returns the full path of a program. A test run has installed it before the specs. For the benchmarks and the fault
 * harness, this installs it if that is necessary, possible and allowed.
 */
export async function findOrInstall(definition: ProgramLookup, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  assertDeclared(definition.packages, env);
  if (!findProgram(definition, env)) await installPackages(definition.packages, env);
  return findProgram(definition, env);
}

/** Installs Debian packages if that is possible and allowed. Returns whether they are now installed. */
export async function installPackages(packages: readonly string[], env: NodeJS.ProcessEnv): Promise<boolean> {
  assertDeclared(packages, env);
  if (process.platform !== 'linux') return false;
  const child = spawn('/bin/sh', [resolve('scripts/apt-install.sh'), ...packages], { env, stdio: ['ignore', 2, 2] });
  const [code] = (await once(child, 'close')) as [number | null];
  return code === 0;
}
