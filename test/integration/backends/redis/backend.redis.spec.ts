import { redis } from '../../../../lib/backends/redis/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { RedisPool } from '../../../support/servers/redis-pool.js';
import { CONCURRENT_RUNNER } from '../../../support/rounds.js';

const servers = new RedisPool();
afterAll(() => servers.stop());

describeLockBackend(
  'redis, minimal privileges',
  async () => {
    const server = await servers.acquire();
    return {
      open: () => redis({ url: server.url }),
      close: () => servers.release(server),
      residue: () =>
        server.administer(async (admin) => (await admin.keys('*')).filter((key) => !key.includes(':floor')).length),
    };
  },
  CONCURRENT_RUNNER,
);

it('supports marks', () => {
  expect(redis({ url: 'redis://127.0.0.1' }).marks).toBeDefined();
});
