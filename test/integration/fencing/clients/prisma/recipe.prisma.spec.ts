// Installs the packed package into `test/package/joined-app`, whose services use only their injected clients.
import { cp, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { pack, type Packed, runNpm } from '../../../../support/package/packed.js';
import { Child } from '../../../../support/processes/child.js';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';
import { assertDeclared } from '../../../../support/servers/assert-declared.mjs';
import { type Server, startServer } from '../../../../support/servers/start-server.js';

const APPS = [['Prisma 7', 'prisma'], ...(IS_FULL_RUN ? [['Prisma 6', 'prisma-6']] : []), ['Drizzle', 'drizzle']];
const TSC_OPTIONS =
  '--module nodenext --target es2022 --strict --skipLibCheck --experimentalDecorators --emitDecoratorMetadata --types node';

const bank = useBank('postgres');
let packed: Packed;
let redis: Server;

beforeAll(async () => {
  redis = await startServer('redis');
  packed = await pack();
  const cwd = packed.folder;
  await cp('test/package/joined-app', cwd, { recursive: true });
  await cp(join(cwd, 'prisma/main.ts'), join(cwd, 'prisma-6/main.ts'));
  await runNpm(cwd, 'install', packed.tarball, '--no-audit', '--no-fund');
  // Prisma is too large to install again.
  for (const folder of ['prisma', 'prisma-6']) {
    assertDeclared([`tools/${folder}`]);
    await symlink(resolve('tools', folder, 'node_modules'), join(cwd, folder, 'node_modules'));
  }
  const env = { ...process.env, CHECKPOINT_DISABLE: '1', PRISMA_SCHEMA_ENGINE_BINARY: process.execPath };
  const generated = await runNode(['node_modules/prisma/build/index.js', 'generate'], {
    cwd: join(cwd, 'prisma'),
    env,
  });
  if (generated.code !== 0) throw new Error(generated.output);
  const files = APPS.map(([, folder]) => `${folder}/main.ts`);
  const compiled = await runNode([resolve('node_modules/typescript/bin/tsc'), ...files, ...TSC_OPTIONS.split(' ')], {
    cwd,
  });
  expect(compiled).toEqual({ code: 0, output: '' });
}, 900_000);

afterAll(async () => {
  await redis.stop();
  await packed.remove();
}, 120_000);

function deposit(child: Child, ids: number[], amount: number, pauses = false): Promise<unknown> {
  child.send({ ids, amount, pauses });
  return child.receive();
}

describe.each(APPS)('an unchanged service in a new application with %s', (_, folder) => {
  let first: Child;
  let second: Child;

  beforeAll(async () => {
    const start = () => new Child(join(packed.folder, folder, 'main.js'), [bank.url, redis.url]);
    [first, second] = [start(), start()];
    await Promise.all([first.receive(), second.receive()]);
  }, 120_000);

  afterAll(() => Promise.all([first.stop(), second.stop()]));

  it('rolls back if the method throws', async () => {
    expect(await deposit(first, [1], -101)).toEqual(['Error: overdrawn']);
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  it('completes 30 concurrent calls on a pool of four', async () => {
    await bank.query('INSERT INTO accounts SELECT generate_series(4, 30), 100');
    const ids = Array.from({ length: 30 }, (_, i) => i + 1);
    expect(await deposit(first, ids, 1)).toEqual(ids.map(() => 'done'));
    expect(await bank.balances()).toEqual(ids.map(() => 101));
  });

  it('writes nothing after its process has been paused past the lease', async () => {
    expect(await deposit(first, [1], 1, true)).toBe('paused');
    expect(await deposit(second, [1], 10)).toEqual(['done']);
    first.kill('SIGCONT');
    expect(await first.receive()).toEqual([expect.stringMatching(/^LockLostError/)]);
    expect(await bank.balances()).toEqual([110, 100, 100]);
  }, 120_000);
});
