import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runNode } from '../support/processes/run-node.js';

const HIDE_PACKAGES = pathToFileURL(resolve('test/support/processes/hide-packages.mjs')).href;

/** An application that acquires a lock in a SQLite file, and prints the native addons that were loaded. */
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

describe('the choice of the SQLite driver in an application without TypeORM', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-driver-'));
  }, 120_000);

  afterAll(() => rm(folder, { recursive: true, force: true }));

  const runWithout = async (hidden: string) => {
    const args = ['--import', HIDE_PACKAGES, '--input-type=module', '--eval', PROGRAM, join(folder, 'locks.db')];
    const env = { ...process.env, HIDDEN: `typeorm ${hidden}` };
    const { code, output } = await runNode(args, { env });
    return { code, output: output.trim() };
  };

  it.each([
    ['prefers better-sqlite3 if it is installed', '', /^better-sqlite3$/],
    ['uses better-sqlite3 without libsql', 'libsql', /^better-sqlite3$/],
    ['falls back to libsql without better-sqlite3', 'better-sqlite3', /^@libsql$/],
  ])(
    '%s',
    async (_title, hidden, expected) => {
      expect(await runWithout(hidden)).toEqual({ code: 0, output: expect.stringMatching(expected) });
    },
    60_000,
  );

  it('falls back to node:sqlite if neither package is installed', async () => {
    expect(await runWithout('better-sqlite3 libsql')).toEqual({ code: 0, output: '' });
  }, 120_000);

  it('names the packages to install if node:sqlite is missing too', async () => {
    const expectedError = /^LOCK_BACKEND .*npm install better-sqlite3.*npm install libsql/;
    const result = await runWithout('better-sqlite3 libsql node:sqlite');
    expect(result).toEqual({ code: 0, output: expect.stringMatching(expectedError) });
  }, 60_000);
});
