import { setTimeout as pause } from 'node:timers/promises';
import type { Lease } from '../../../lib/core/index.js';
import { now, periodSince } from '../../support/timing/period.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

const LEASE_MS = 600;
const OPTIONS = { lease: LEASE_MS, wait: 20_000 };

/** The lock key disappears without a handoff, so the first waiter that polls triggers the next grant. */
describe('redis: a lease expires while others wait', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);
  afterEach(() => fixture.stop());

  it('grants the key once to the waiter behind a dead process, and empties the queue', async () => {
    await fixture.locker().acquire('k', OPTIONS);
    await fixture.admin.zadd('nestjs-locked:queue{lock:k}', 1, 'dead');
    await fixture.admin.hset(
      'nestjs-locked:waiters{lock:k}',
      'dead',
      `${Date.now() + 60_000}.1.nestjs-locked:wake:x:counted`,
    );
    const next = fixture.locker().acquire('k', OPTIONS);
    await fixture.untilQueued('k', 2);
    await fixture.admin.del('lock:k');
    const lease = await next;
    await pause(LEASE_MS);
    expect([lease.state, await fixture.queueLength('k')]).toEqual(['held', 0]);
    await lease.release();
    expect(await fixture.locker().tryAcquire('k')).toBeDefined();
  });

  it('grants the key once to each waiting reader, and the readers keep it', async () => {
    let round = 0;
    await retryOnStall(async () => {
      const key = `k${round++}`;
      const startedAt = now();
      const result = await shareAfterExpiry(key);
      if (result.states.some((state) => state !== 'held')) {
        throw new TimingFailure('A reader could not renew its lease', {
          pauseMs: LEASE_MS / 6,
          during: [periodSince(startedAt)],
        });
      }
      expect(result.holderCount).toBe(3);
      expect(await fixture.locker().tryAcquire(key)).toBeDefined();
    });
  });

  /** Queues three readers, deletes the lock key, and lets the readers hold the key for longer than one lease. */
  async function shareAfterExpiry(key: string): Promise<{ states: string[]; holderCount: number | undefined }> {
    await fixture.locker().acquire(key, OPTIONS);
    const readers: Promise<Lease>[] = [];
    while (readers.length < 3) {
      readers.push(fixture.locker().acquire(key, { ...OPTIONS, mode: 'shared' }));
      await fixture.untilQueued(key, readers.length);
    }
    await fixture.untilWaitersSubscribed(key);
    await fixture.admin.del(`lock:${key}`);
    await makeLastWaiterPoll(key);
    const leases = await Promise.all(readers);
    await pause(1.5 * LEASE_MS);
    const states = leases.map(({ state }) => state);
    const holderCount = (await fixture.admin.hget(`nestjs-locked:waiters{lock:${key}}`, '+'))?.match(/;/g)?.length;
    await Promise.all(leases.map((lease) => lease.release()));
    return { states, holderCount };
  }

  async function makeLastWaiterPoll(key: string): Promise<void> {
    const [last = ''] = await fixture.admin.zrange(`nestjs-locked:queue{lock:${key}}`, -1, -1);
    const channel = (await fixture.admin.hget(`nestjs-locked:waiters{lock:${key}}`, last))?.replace(/^\d+\.\d+\./, '');
    expect(await fixture.admin.publish(channel ?? '', `look 0 ${last}`)).toBe(1);
  }
});
