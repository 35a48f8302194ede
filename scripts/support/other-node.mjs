import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, realpathSync, renameSync, symlinkSync, writeSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { assertDeclared } from '../../test/support/servers/assert-declared.mjs';
import { capture, run } from './run.mjs';
import { ROOT, ScriptError } from './script.mjs';

const getLink = (major) => join(ROOT, '.nodes', `node-${major}`);
export const isNodeInstalled = (major) => existsSync(getLink(major));

/** Installs a major version of Node from conda-forge, once, and returns the path of its executable. */
export async function installNode(major) {
  assertDeclared([`node-${major}`]);
  const link = getLink(major);
  if (!existsSync(link)) {
    await capture('micromamba', ['--version']).catch(() => {
      throw new ScriptError(`Node ${major} is installed with micromamba, which was not found. Add it to the PATH.`);
    });
    // Not through the console, because a spec that prints there fails.
    writeSync(2, `Installing Node ${major} with micromamba …\n`);
    // Several test runs may install at the same time, so each uses its own folder, and publishes a link at the end.
    const prefix = `${link}-${randomUUID()}`;
    mkdirSync(dirname(prefix), { recursive: true });
    await capture('micromamba', ['create', '-y', '-q', '-p', prefix, '-c', 'conda-forge', `nodejs=${major}`]);
    symlinkSync(join(prefix, 'bin/node'), join(prefix, 'link'));
    renameSync(join(prefix, 'link'), link);
  }
  return realpathSync(link);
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
