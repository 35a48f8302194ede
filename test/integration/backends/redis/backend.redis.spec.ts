import { redis } from '../../../../lib/backends/redis/index.js';
import { type BackendFixture, describeLockBackend } from '../../../../lib/testing/index.js';
import { RedisKeyspace } from '../../../support/servers/redis-keyspace.js';
import { RedisPool } from '../../../support/servers/redis-pool.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';
import { CONCURRENT_RUNNER, IS_FULL_RUN } from '../../../support/rounds.js';
import { withSpecTimeouts } from '../../../support/timing/spec-timeouts.js';

const servers = new RedisPool();
let sharedServer: Promise<Server> | undefined;

afterAll(async () => {
  await servers.stop();
  await (await sharedServer)?.stop();
});

const countResidue = (keys: readonly string[]): number => keys.filter((key) => !key.includes(':floor')).length;

async function createOnDedicatedServer(): Promise<BackendFixture> {
  const server = await servers.acquire();
  return {
    open: () => withSpecTimeouts(redis({ url: server.url })),
    close: () => servers.release(server),
    residue: () => server.administer(async (admin) => countResidue(await admin.keys('*'))),
  };
}

async function createOnSharedServer(): Promise<BackendFixture> {
  sharedServer ??= startServer('redis');
  const keyspace = await RedisKeyspace.create((await sharedServer).url);
  return {
    open: () => withSpecTimeouts(redis(keyspace.options)),
    close: () => keyspace.remove(),
    residue: async () => countResidue(await keyspace.listKeys()),
  };
}

describeLockBackend(
  'redis, minimal privileges',
  IS_FULL_RUN ? createOnDedicatedServer : createOnSharedServer,
  CONCURRENT_RUNNER,
);

it('supports marks', () => {
  expect(redis({ url: 'redis://127.0.0.1' }).marks).toBeDefined();
});
