import { MAX_WAITER_TTL_MS } from '../../../../lib/backends/redis/lua/lock.script.js';
import { RedisFixture } from '../../../support/fixtures/redis.fixture.js';
import { type BackendDefinition, defineBackend } from './backend-kind.js';

export const redisDefinition: BackendDefinition<RedisFixture> = {
  name: 'redis',
  leaseMs: 300,
  hasProxy: true,
  start: (environment) => RedisFixture.start(undefined, environment),
  url: ({ server }) => server.url,
  server: ({ server }) => server,
  residue: (fixture) => fixture.leftoverKeys(),
  queue: {
    provisionalMs: MAX_WAITER_TTL_MS,
    entries: async ({ admin }, keys) => {
      const queues = await Promise.all(keys.map((key) => admin.zrange(`nestjs-locked:queue{lock:${key}}`, 0, -1)));
      // The entry of a shared request is the owner followed by ~ and the number of permits.
      return queues.flat().map((entry) => entry.replace(/~.*/, ''));
    },
  },
  disruptions: {
    F28: async ({ admin }) => {
      return Number(await admin.client('KILL', 'TYPE', 'PUBSUB'));
    },
    F45: async ({ admin }) => {
      await admin.config('SET', 'min-replicas-to-write', '1');
      return () => admin.config('SET', 'min-replicas-to-write', '0');
    },
    F49: async ({ admin }) => {
      await admin.config('SET', 'maxmemory', '1');
      return () => admin.config('SET', 'maxmemory', '0');
    },
    F51: async ({ admin }) => {
      await admin.config('SET', 'maxclients', '1');
      await admin.call('CLIENT', 'KILL', 'TYPE', 'normal', 'SKIPME', 'yes');
      return () => admin.config('SET', 'maxclients', '1000');
    },
    F52: async ({ admin }) => {
      await admin.script('FLUSH');
      return 1;
    },
    F53: async ({ admin }) => {
      const locks = await admin.keys('lock:*');
      return locks.length > 0 ? admin.del(locks) : 0;
    },
  },
};

export const redisBackend = defineBackend(redisDefinition);

/** Reads the server's wall clock. */
export async function readRedisClock({ admin }: RedisFixture): Promise<number> {
  return Number((await admin.time())[0]) * 1_000;
}
