import { randomUUID } from 'node:crypto';
import type { Lease, Locker } from '../../../../lib/core/index.js';
import type { RedisServer } from '../../../support/servers/redis-server.js';
import { now, type Period, periodSince } from '../../../support/timing/period.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { TimingFailure } from '../../../support/timing/retry-on-stall.js';
import { getRequiredStall } from './failover-stall.js';

const INTERVAL_MS = 25;
const CALLS_AFTER_SWITCH = 10;

/** Acquires 40 new keys a second, each with a single attempt, and keeps them. */
class Traffic {
  readonly leases: Lease[] = [];
  readonly failedCalls: (Period & { readonly error: unknown })[] = [];
  readonly #calls: Promise<unknown>[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(locker: Locker) {
    const acquire = async (): Promise<void> => {
      const calledAt = now();
      try {
        this.leases.push(await locker.acquire(randomUUID(), { wait: 0 }));
      } catch (error) {
        this.failedCalls.push({ ...periodSince(calledAt), error });
      }
    };
    this.#timer = setInterval(() => this.#calls.push(acquire()), INTERVAL_MS);
  }

  untilMoreLeases(count: number): Promise<void> {
    const target = this.leases.length + count;
    return pollUntil(`${count} more keys are acquired`, () => Promise.resolve(this.leases.length >= target));
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#calls);
  }
}

/**
 * Runs a failover under traffic. Asserts that the new master has every lease, so that it can grant none of the keys to
 * a second holder, that no lease is lost, and that no call fails.
 *
 * @param failOver returns the new master
 */
export async function expectSafeFailover(
  locker: Locker,
  failOver: () => Promise<RedisServer>,
  { mayFailCalls = false } = {},
): Promise<void> {
  const traffic = new Traffic(locker);
  let master: RedisServer;
  try {
    await traffic.untilMoreLeases(3);
    master = await failOver();
    await traffic.untilMoreLeases(CALLS_AFTER_SWITCH);
  } finally {
    await traffic.stop();
  }
  const { leases, failedCalls } = traffic;
  const stored = await master.administer((admin) => admin.exists(leases.map(({ key }) => `lock:${key}`)));
  expect({ missingOnNewMaster: leases.length - stored }).toEqual({ missingOnNewMaster: 0 });
  const releases = await Promise.all(leases.map((lease) => lease.release()));
  expect(releases.filter(({ released }) => !released)).toEqual([]);
  if (failedCalls.length > 0 && !mayFailCalls)
    throw new TimingFailure(`${failedCalls.length} calls failed`, getRequiredStall(failedCalls), {
      cause: failedCalls[0]?.error,
    });
}
