import { redisQuorum } from '../../../../lib/backends/redis/index.js';
import { LockBackendError } from '../../../../lib/core/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { CONCURRENT_RUNNER } from '../../../support/rounds.js';
import { RedisPool } from '../../../support/servers/redis-pool.js';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import { now, periodSince } from '../../../support/timing/period.js';
import { retryOnStall, TimingFailure } from '../../../support/timing/retry-on-stall.js';

/** A rule that fails an assertion is never retried, so the lease must outlast the pauses of a busy machine. */
const LEASE_MS = 2_000;
/** The two round trips of an acquire must fit into half of the lease. */
const ROUND_TRIP_LIMIT_MS = LEASE_MS / 4;
/** How long a failed rule may take to close its backends before it throws. */
const CLEANUP_MS = 2_000;

const pool = new RedisPool();
afterAll(() => pool.stop());

describeLockBackend(
  'redis quorum',
  async () => {
    const servers = await Promise.all([pool.acquire(), pool.acquire(), pool.acquire()]);
    return {
      leaseMs: LEASE_MS,
      open: () => redisQuorum(servers.map(({ url }) => ({ url }))),
      close: async () => {
        await Promise.all(servers.map((server) => pool.release(server)));
      },
      residue: async () => (await Promise.all(servers.map(countLeftoverKeys))).reduce((a, b) => a + b),
    };
  },
  { ...CONCURRENT_RUNNER, it: (name, rule) => CONCURRENT_RUNNER.it(name, () => retryTimeouts(rule)) },
);

/** The quorum reports late replies as a transient error. */
function retryTimeouts(rule: () => Promise<void>): Promise<void> {
  return retryOnStall(() =>
    rule().catch((error: unknown) => {
      if (!(error instanceof LockBackendError && error.transient)) throw error;
      // No request waits for longer than a lease.
      const during = [periodSince(now() - LEASE_MS - CLEANUP_MS)];
      throw new TimingFailure(error.message, { pauseMs: ROUND_TRIP_LIMIT_MS, during }, { cause: error });
    }),
  );
}

function countLeftoverKeys(server: RedisServer): Promise<number> {
  return server.administer(async (redis) => {
    const keys = await redis.keys('*');
    return keys.filter((key) => !key.startsWith('nestjs-locked:floor')).length;
  });
}
