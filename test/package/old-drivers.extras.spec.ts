import { cp, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { runNpm, pack, type Packed } from '../support/package/packed.js';
import { runNode } from '../support/processes/run-node.js';

/** Compiler options that are typical for applications as old as these drivers. */
const TSC = [
  resolve('node_modules/typescript/bin/tsc'),
  ...['--module', 'commonjs', '--moduleResolution', 'node10', '--ignoreDeprecations', '6.0'],
  ...['--target', 'es2022', '--strict', '--noEmit'],
  ...['--types', 'node', '--typeRoots', resolve('node_modules/@types')],
];

const QUIET = ['--no-audit', '--no-fund', '--ignore-scripts'];

describe('the packed tarball, in an application with old drivers', () => {
  let packed: Packed;

  beforeAll(async () => {
    packed = await pack();
    await cp('test/package/old-drivers', packed.folder, { recursive: true });
    // npm fails if a version conflicts with a peer range, even for a driver that the application does not use for
    // locks.
    await runNpm(packed.folder, 'install', packed.tarball, ...QUIET);
  }, 300_000);

  afterAll(() => packed.remove());

  const REJECTED = [
    [
      'redis://127.0.0.1:1',
      'ioredis 5.2.4 is installed, but nestjs-locked requires 5.4.2 or newer. Install a supported version of ioredis.',
    ],
    [
      'postgres://u:p@127.0.0.1:1/shop',
      'pg 8.6.0 is installed, but nestjs-locked requires 8.7.0 or newer. Install a supported version of pg.',
    ],
    [
      'mysql://u:p@localhost:1/shop?sslmode=verify-full',
      'mysql2 2.2.5 is installed, but nestjs-locked requires 3.0.0 or newer. Install a supported version of mysql2.',
    ],
    [
      'sqlite:./locks.db',
      'better-sqlite3 8.3.0 is installed, but nestjs-locked requires 8.4.0 or newer. Install a supported version of better-sqlite3.',
    ],
    [
      'zookeeper://127.0.0.1:1',
      'node-zookeeper-client 1.1.1 is installed, but nestjs-locked requires exactly 1.2.1 or 1.1.3. Run: npm install --save-exact node-zookeeper-client@1.2.1',
    ],
  ] as const;

  it('rejects each driver at startup, and names the required version', async () => {
    const { output } = await runNode(['boot.mjs', ...REJECTED.map(([url]) => url)], { cwd: packed.folder });
    expect(output.trim().split('\n')).toEqual(REJECTED.map(([, message]) => `LockBackendError: ${message}`));
  });

  it('accepts a driver that does not export its package.json, such as pg 8.16.0', async () => {
    const manifest = join(packed.folder, 'node_modules/pg/package.json');
    const pg = JSON.parse(await readFile(manifest, 'utf8')) as object;
    await writeFile(manifest, JSON.stringify({ ...pg, version: '8.16.0', exports: { '.': './lib/index.js' } }));
    const { output } = await runNode(['boot.mjs', 'postgres://u:p@127.0.0.1:1/shop'], { cwd: packed.folder });
    expect(output.trim()).toBe('started');
  });

  it('compiles with the types of TypeORM 0.3', async () => {
    const { output } = await runNode([...TSC, 'types.ts'], { cwd: packed.folder });
    // Ignore the errors in the old types of other packages.
    const relevantErrors = output.split('\n').filter((line) => /^(types\.ts|.*nestjs-locked\/)/.test(line));
    expect(relevantErrors).toEqual([]);
  }, 60_000);

  describe('the advice to install node-zookeeper-client', () => {
    const DRIVER = 'node-zookeeper-client';
    /** A backend does not connect before its first use. */
    const CREATE_BACKEND = `require('nestjs-locked/zookeeper').zookeeper({ url: 'zookeeper://127.0.0.1:1' })`;

    const npm = (...args: string[]) => runNpm(packed.folder, ...args, ...QUIET);
    const read = (path: string) => readFile(join(packed.folder, path), 'utf8');
    const readPage = (page: string) => read(`node_modules/nestjs-locked/docs/${page}`);
    const boot = async () => (await runNode(['boot.mjs', 'zookeeper://127.0.0.1:1'], { cwd: packed.folder })).output;

    afterAll(() => npm('install', '--save-exact', `${DRIVER}@1.1.1`), 120_000);

    it.each<[string, string[], () => Promise<string>]>([
      ['the error for another version', ['install', `${DRIVER}@1.1.1`], boot],
      ['the error for a missing driver', ['uninstall', DRIVER], boot],
      ['the list of drivers', ['uninstall', DRIVER], () => readPage('backends/choose-a-backend.md')],
      ['the page of ZooKeeper, after a range', ['install', `${DRIVER}@1.2.1`], () => readPage('backends/zookeeper.md')],
    ])(
      'saves exactly a supported version, from %s',
      async (_, earlierCommand, getAdvice) => {
        await npm(...earlierCommand);
        const [command] = /(?<=npm )install [\w -]*node-zookeeper-client@[\d.]*\d/.exec(await getAdvice()) ?? [];
        expect(command).toBeDefined();

        await npm(...command!.split(' '));

        expect(JSON.parse(await read('package.json'))).toMatchObject({ dependencies: { [DRIVER]: '1.2.1' } });
        expect(await runNode(['--eval', CREATE_BACKEND], { cwd: packed.folder })).toEqual({ code: 0, output: '' });
      },
      120_000,
    );
  });
});
