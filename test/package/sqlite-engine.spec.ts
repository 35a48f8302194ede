import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { installNode } from '../../scripts/support/other-node.mjs';
import { nodeSqlite } from '../../lib/backends/sql/sqlite/engines/node-sqlite.engine.js';
import { runNode } from '../support/processes/run-node.js';
import { HAS_BETTER_SQLITE3 } from '../support/clients/sqlite-engines.js';

const HIDER = pathToFileURL(resolve('test/package/hide-packages.mjs')).href;

/** An application that takes a lock in a file, and says which native parts have been loaded for that. */
const PROGRAM = `
  import Module from 'node:module';
  import { NestFactory } from '@nestjs/core';
  import { LockModule, LockService } from 'nestjs-locked';
  try {
    const root = LockModule.forRoot({ backend: 'sqlite:' + process.argv[1] });
    const application = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
    await application.get(LockService).using('key', () => undefined);
    const native = Object.keys(Module._cache).filter((file) => file.endsWith('.node'));
    console.log(native.map((file) => /better-sqlite3|@libsql/.exec(file)?.[0]).join());
    await application.close();
  } catch (error) {
    console.log(error.code, error.message);
  }
`;

describe('what opens a lock file, in an application without TypeORM', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-driver-'));
  }, 120_000);

  afterAll(() => rm(folder, { recursive: true, force: true }));

  const lockBy = async (hidden: string, program?: string) => {
    const args = ['--import', HIDER, '--input-type=module', '--eval', PROGRAM, join(folder, 'locks.db')];
    const env = { ...process.env, HIDDEN: `typeorm ${hidden}`, NODE_OPTIONS: '--disable-warning=ExperimentalWarning' };
    const { code, output } = await runNode(args, { env, ...(program && { program }) });
    return { code, output: output.trim() };
  };

  const WITH_BETTER_SQLITE3 = [
    ['better-sqlite3 where it is installed', '', /^better-sqlite3$/],
    ['better-sqlite3 alone', 'libsql', /^better-sqlite3$/],
  ] as const;

  it.each([
    ...(HAS_BETTER_SQLITE3 ? WITH_BETTER_SQLITE3 : []),
    ['else libsql', 'better-sqlite3', /^@libsql$/] as const,
  ])(
    '%s',
    async (_what, hidden, told) => {
      expect(await lockBy(hidden)).toEqual({ code: 0, output: expect.stringMatching(told) });
    },
    60_000,
  );

  it('none of them: the one in Node itself', async () => {
    const program = nodeSqlite() ? process.execPath : await installNode('24');
    expect(await lockBy('better-sqlite3 libsql', program)).toEqual({ code: 0, output: '' });
  }, 120_000);

  it('nor that one, as in Node 20: an error that names what to install', async () => {
    const refusal = /^LOCK_BACKEND .*npm install better-sqlite3.*npm install libsql/;
    const told = await lockBy('better-sqlite3 libsql node:sqlite');
    expect(told).toEqual({ code: 0, output: expect.stringMatching(refusal) });
  }, 60_000);
});
