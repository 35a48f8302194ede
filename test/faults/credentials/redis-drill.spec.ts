import * as ioredis from 'ioredis';
import * as ioredis5 from 'ioredis-5';
import type { Ioredis } from '../../../lib/backends/redis/client/client.source.js';
import { redisQuorum } from '../../../lib/backends/redis/index.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { startTogether, stopAll } from '../../support/servers/start-together.js';
import { DRILL_TIMEOUT_MS, expectNoLossInDrill } from './drill.js';
import { RedisAccount } from './redis.account.js';
import { describeRedisDrills } from './redis.drills.js';

const DRIVERS = [
  ['ioredis 5', ioredis5 as unknown as Ioredis],
  ['ioredis 6', ioredis],
] as const;

for (const [title, driver] of firstInQuickRun(DRIVERS)) describeRedisDrills(title, () => driver);

it(
  'loses no lease with `credentials` on a quorum, whose servers have different logins',
  async () => {
    const servers = await startTogether([startRedis(), startRedis(), startRedis()]);
    try {
      const accounts = await Promise.all(servers.map((server) => RedisAccount.create([server])));
      const targets = servers.map(({ url }, i) => ({ url, credentials: () => accounts[i]!.login }));
      await expectNoLossInDrill({
        open: () => redisQuorum(targets),
        rotate: () => Promise.all(accounts.map((account) => account.rotate())),
      });
    } finally {
      await stopAll(servers);
    }
  },
  DRILL_TIMEOUT_MS,
);
