import { existsSync, mkdirSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { npm, run } from './run.mjs';
import { ROOT } from './script.mjs';

/** Installs a major version of Node from npm, once, and returns the path of its executable. */
export async function installNode(major) {
  const home = join(ROOT, '.nodes', major);
  const name = `node-${process.platform === 'win32' ? 'win' : process.platform}-${process.arch}`;
  const program = join(home, 'node_modules', name, 'bin', 'node');
  if (!existsSync(program)) {
    console.error(`Installing Node ${major} …`);
    mkdirSync(home, { recursive: true });
    await npm(['install', '--prefix', home, '--no-save', `${name}@${major}`]);
  }
  return program;
}

/** Runs a script on another major version of Node and returns its exit code. */
export async function runOnNode(major, args) {
  const program = await installNode(major);
  const env = {
    PATH: `${dirname(program)}${delimiter}${process.env.PATH ?? ''}`,
    // The headers for compiling better-sqlite3.
    npm_config_nodedir: dirname(dirname(program)),
  };
  return await run(program, args, { env, preferLocal: false });
}
