import { redis } from '../../../../lib/backends/redis/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { RedisPool } from '../../../support/servers/redis-pool.js';
import { AT_ONCE } from '../../../support/rounds.js';

const servers = new RedisPool();
afterAll(() => servers.stop());

describeLockBackend(
  'redis, minimal privileges',
  async () => {
    const server = await servers.take();
    return {
      open: () => redis({ url: server.url }),
      close: () => servers.giveBack(server),
      residue: () =>
        server.administer(async (admin) => (await admin.keys('*')).filter((key) => !key.includes(':floor')).length),
    };
  },
  AT_ONCE,
);

it('supports marks', () => {
  expect(redis({ url: 'redis://127.0.0.1' }).marks).toBeDefined();
});
