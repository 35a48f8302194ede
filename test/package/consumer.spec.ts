import { globSync } from 'node:fs';
import { cp, readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runNpm, pack, type Packed } from '../support/package/packed.js';
import { runNode } from '../support/processes/run-node.js';

/**
 * The compiler options of a NestJS 11 application. The library's types come from the tarball, and those of Node and
 * Jest from this repository.
 */
const TSC = [
  resolve('node_modules/typescript/bin/tsc'),
  ...['--module', 'nodenext', '--target', 'es2022', '--strict', '--skipLibCheck'],
  ...['--experimentalDecorators', '--emitDecoratorMetadata'],
  ...['--types', 'node,jest', '--typeRoots', resolve('node_modules/@types')],
];

describe('the packed tarball in a NestJS 11 application', () => {
  let packed: Packed;
  const run = (...args: string[]) => runNode(args, { cwd: packed.folder });

  beforeAll(async () => {
    packed = await pack();
    await cp('test/package/consumer', packed.folder, { recursive: true });
    await runNpm(packed.folder, 'install', packed.tarball, '--no-audit', '--no-fund');
  }, 300_000);

  afterAll(() => packed.remove());

  it('installs with a single copy of NestJS 11 and without optional peers', async () => {
    const lock = await readFile(join(packed.folder, 'package-lock.json'), 'utf8');
    const { packages } = JSON.parse(lock) as { packages: Record<string, { version: string }> };
    const getVersion = (name: string) => packages[`node_modules/${name}`]?.version;
    expect(getVersion('@nestjs/core')).toMatch(/^11\./);
    expect(Object.keys(packages).filter((path) => path.endsWith('/@nestjs/core'))).toHaveLength(1);
    expect(['typeorm', 'ioredis', 'better-sqlite3', 'node-zookeeper-client'].map(getVersion)).toEqual(
      Array(4).fill(undefined),
    );
  });

  it('can be imported by an ESM application', async () => {
    expect(await run('esm-app.mjs')).toEqual({ code: 0, output: 'order:42 function\n' });
  }, 60_000);

  it('can be required by a CommonJS application', async () => {
    const { code, output } = await run('--disable-warning=ExperimentalWarning', 'cjs-app.cjs');
    expect({ code, output }).toEqual({ code: 0, output: 'order:42 function\n' });
  }, 60_000);

  it('runs the command line with npx, without loading NestJS', async () => {
    const loads = join(packed.folder, 'loads.txt');
    const recorder = pathToFileURL(resolve('test/package/record-loads.mjs')).href;
    const args = ['run', 'migrate', '-n', 'shop', '--url', 'memory:?singleProcess=true', '--', 'printenv', 'LOCK_KEY'];
    const npx = await runNode(['--no', 'nestjs-locked', ...args], { program: 'npx', cwd: packed.folder });
    expect(npx).toEqual({ code: 0, output: expect.stringMatching(/^shop:migrate$/m) });

    const env = { ...process.env, LOADS: loads };
    await runNode(['--import', recorder, 'node_modules/.bin/nestjs-locked', ...args], { cwd: packed.folder, env });
    const loaded = await readFile(loads, 'utf8');
    expect(loaded).toContain('core.chunk.js');
    expect(loaded).not.toMatch(/@nestjs|rxjs|reflect-metadata/);
  }, 60_000);

  it('names the driver that the command line is missing, and prints its version', async () => {
    const cli = 'node_modules/.bin/nestjs-locked';
    const missing = await run(cli, 'list', '--url', 'redis://127.0.0.1:0');
    expect(missing).toEqual({ code: 64, output: expect.stringContaining('Run: npm install ioredis') });
    expect(await run(cli, '--version')).toEqual({ code: 0, output: expect.stringMatching(/^\d+\.\d+\.\d+/) });
  }, 60_000);

  it('can be bundled, because its lazily loaded modules import no driver statically', async () => {
    const dist = join(packed.folder, 'node_modules/nestjs-locked/dist/lib');
    const lazyModules = await Promise.all(
      ['chunks/backend.loader.chunk.js', 'index.js'].map(async (file) => {
        const code = await readFile(join(dist, file), 'utf8');
        return [...code.matchAll(/import\("(\.[^"]+)"\)/g)].map(([, path = '']) => join(dist, dirname(file), path));
      }),
    );
    expect(lazyModules.flat().length).toBeGreaterThan(4);
    const script = lazyModules.flat().map((path) => `await import(${JSON.stringify(pathToFileURL(path).href)});`);
    const result = await run('--input-type=module', '--eval', script.join('\n'));
    expect(result).toEqual({ code: 0, output: '' });
  }, 60_000);

  it('compiles in the application and in its tests', async () => {
    expect(await run(...TSC, 'nest-app.ts', 'checkout.test.ts', 'mocks.test.ts')).toEqual({ code: 0, output: '' });
  }, 60_000);

  it('compiles with the oldest TypeScript that the manual names', async () => {
    const [, ...options] = TSC;
    const declarations = globSync('node_modules/nestjs-locked/dist/commonjs/**/index.d.ts', { cwd: packed.folder });
    const tsc = ['node_modules/typescript/bin/tsc', ...options, '--types', 'node', '--noEmit'];
    const manual = await readFile('docs/reference/compatibility.md', 'utf8');
    const oldest = /need TypeScript (\d+\.\d+) or newer/.exec(manual)?.[1];
    expect((await run(...tsc, '--version')).output).toContain(`Version ${String(oldest)}.`);
    expect(declarations).not.toEqual([]);
    expect(await run(...tsc, 'nest-app.ts', ...declarations)).toEqual({ code: 0, output: '' });
  }, 60_000);

  it('serves a request through @Locked methods', async () => {
    const { code, output } = await run('--disable-warning=ExperimentalWarning', 'nest-app.js');
    expect({ code, output }).toEqual({ code: 0, output: '200 paid under order:42, audited under audit:42\n' });
  }, 60_000);

  it("loads in the application's Jest, which only supports CommonJS, and can be mocked there", async () => {
    // Remove the ES modules flag with which this repository runs Jest.
    const env = { ...process.env, NODE_OPTIONS: '' };
    const jest = [resolve('node_modules/jest/bin/jest.js'), '--config', '{ "transform": {} }', '.test.js'];
    const { code, output } = await runNode(jest, { cwd: packed.folder, env });
    expect({ code, output }).toEqual({ code: 0, output: expect.stringContaining('5 passed') });
  }, 60_000);
});
