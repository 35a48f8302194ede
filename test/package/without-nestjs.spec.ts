import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pack, type Packed, runNpm } from '../support/package/packed.js';
import { runNode } from '../support/processes/run-node.js';
import { type RedisServer, startRedis } from '../support/servers/redis-server.js';

const PROGRAM = `
import { Locker } from 'nestjs-locked/core';
import { parseFencingToken } from 'nestjs-locked/fencing';
import { redis } from 'nestjs-locked/redis';

const locker = new Locker(redis({ url: process.env.LOCK_URL }));
console.log(await locker.using('report', (lease) => parseFencingToken(lease).storeKey));
await locker.claim('doc', { owner: 'ann', ttl: '10m' });
await locker.close();
`;

describe('the packed tarball in a project that has only ioredis', () => {
  let packed: Packed;
  let server: RedisServer;
  const run = (...args: string[]) =>
    runNode(['--no-warnings', ...args], { cwd: packed.folder, env: { ...process.env, LOCK_URL: server.url } });

  beforeAll(async () => {
    [packed, server] = await Promise.all([pack(), startRedis()]);
    await writeFile(join(packed.folder, 'package.json'), '{ "private": true }');
    await runNpm(packed.folder, 'install', packed.tarball, 'ioredis@6', '--no-audit', '--no-fund');
  }, 300_000);

  afterAll(() => Promise.all([packed.remove(), server.stop()]));

  it('installs neither NestJS nor RxJS', async () => {
    const installed = await readdir(join(packed.folder, 'node_modules'));
    expect(installed).toContain('nestjs-locked');
    expect(installed.filter((name) => ['@nestjs', 'rxjs', 'reflect-metadata'].includes(name))).toEqual([]);
  });

  it('takes a lock and a claim, and runs the command line', async () => {
    expect(await run('--input-type=module', '--eval', PROGRAM)).toEqual({ code: 0, output: 'report\n' });
    const inspected = await run('node_modules/.bin/nestjs-locked', 'inspect', 'doc');
    expect(inspected).toEqual({ code: 0, output: expect.stringContaining('Claimed by "ann"') });
  });

  it.each(['nestjs-locked', 'nestjs-locked/testing'])('names the package that %s is missing', async (name) => {
    const output = expect.stringMatching(/Cannot find package '@nestjs\/(common|core)' imported from .*nestjs-locked/);
    expect(await run('--input-type=module', '--eval', `import '${name}';`)).toEqual({ code: 1, output });
  });
});
