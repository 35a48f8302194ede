import { redis } from '../../../../lib/backends/redis/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { listLeftoverKeys } from '../../../support/clients/leftover-keys.js';
import { thirdInQuickRun } from '../../../support/rounds.js';
import { RedisSentinel } from '../../../support/servers/redis-sentinel.js';
import { withSpecTimeouts } from '../../../support/timing/spec-timeouts.js';

describe('redis through Sentinel', () => {
  let sentinel: RedisSentinel;

  beforeAll(async () => {
    sentinel = await RedisSentinel.start();
  }, 300_000);
  afterAll(() => sentinel.stop());

  describeLockBackend(
    'redis, through Sentinel, minimal privileges',
    async () => {
      const master = await sentinel.master();
      await master.administer((admin) => admin.flushall());
      return {
        open: () => withSpecTimeouts(redis({ url: sentinel.url })),
        close: () => Promise.resolve(),
        residue: async () => (await listLeftoverKeys(master)).length,
      };
    },
    thirdInQuickRun(0),
  );
});
