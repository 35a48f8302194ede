import { cp, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { runNode } from '../support/processes/run-node.js';
import { npmIn, pack, type Packed } from './packed.js';

/** As applications of that time are compiled. */
const TSC = [
  resolve('node_modules/typescript/bin/tsc'),
  ...['--module', 'commonjs', '--moduleResolution', 'node10', '--ignoreDeprecations', '6.0'],
  ...['--target', 'es2022', '--strict', '--noEmit'],
  ...['--types', 'node', '--typeRoots', resolve('node_modules/@types')],
];

describe('the packed tarball, in an application with old drivers', () => {
  let packed: Packed;

  beforeAll(async () => {
    packed = await pack();
    await cp('test/package/old-drivers', packed.folder, { recursive: true });
    // Refused by npm where a version does not fit, also that of a driver which the locks do not use.
    const quiet = ['--prefer-offline', '--no-audit', '--no-fund', '--ignore-scripts'];
    await npmIn(packed.folder, 'install', packed.tarball, ...quiet);
  }, 300_000);

  afterAll(() => packed.remove());

  const REFUSED = [
    ['redis://127.0.0.1:1', 'ioredis 5.2.4 is installed, but locks need 5.4.2 or newer.'],
    ['postgres://u:p@127.0.0.1:1/shop', 'pg 8.6.0 is installed, but locks need 8.7.0 or newer.'],
    ['mysql://u:p@localhost:1/shop?sslmode=verify-full', 'mysql2 2.2.5 is installed, but locks need 3.0.0 or newer.'],
    ['sqlite:./locks.db', 'better-sqlite3 8.3.0 is installed, but locks need 8.4.0 or newer.'],
    ['zookeeper://127.0.0.1:1', 'node-zookeeper-client 1.1.1 is installed, but locks need exactly 1.1.3.'],
  ] as const;

  it('refuses them at boot, and says why', async () => {
    const { output } = await runNode(['boot.mjs', ...REFUSED.map(([url]) => url)], { cwd: packed.folder });
    expect(output.trim().split('\n')).toEqual(REFUSED.map(([, why]) => `LockBackendError: ${why}`));
  });

  it('takes a driver that does not export its package.json, as pg 8.16.0', async () => {
    const manifest = join(packed.folder, 'node_modules/pg/package.json');
    const pg = JSON.parse(await readFile(manifest, 'utf8')) as object;
    await writeFile(manifest, JSON.stringify({ ...pg, version: '8.16.0', exports: { '.': './lib/index.js' } }));
    const { output } = await runNode(['boot.mjs', 'postgres://u:p@127.0.0.1:1/shop'], { cwd: packed.folder });
    expect(output.trim()).toBe('it started');
  });

  it('compiles with the types of TypeORM 0.3', async () => {
    const { output } = await runNode([...TSC, 'types.ts'], { cwd: packed.folder });
    // The old types of others have errors of their own.
    const ours = output.split('\n').filter((line) => /^(types\.ts|.*nestjs-locked\/)/.test(line));
    expect(ours).toEqual([]);
  }, 60_000);
});
