import { setTimeout as pause } from 'node:timers/promises';
import { currentTick, every, type Lease, Locker } from '../../../lib/core/index.js';
import { redis } from '../../../lib/backends/redis/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { RedisSentinel } from '../../support/servers/redis-sentinel.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

allowWarnings(/will keep retrying/);

const LEASE_MS = 3_000;
const OPTIONS = { lease: LEASE_MS, wait: 20_000 };

/** Retries until the key is granted, because `acquire` fails while the server is down instead of waiting. */
async function acquireEventually(locker: Locker, key: string): Promise<Lease> {
  for (;;) {
    try {
      return await locker.acquire(key, OPTIONS);
    } catch (error) {
      expect(error).toMatchObject({ code: 'LOCK_BACKEND' });
    }
  }
}

/** F40: the server is killed while locks are in use. redis-restore.spec.ts has F41, in which it loses its data. */
describe('redis: kill -9 of the server', () => {
  let fixture: RedisFixture;
  let holder: Locker;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
    holder = fixture.locker();
  }, 120_000);

  afterEach(() => fixture.stop());

  it('with its data kept: the holder keeps its lease, and the waiter keeps its position', async () => {
    const lease = await holder.acquire('order', OPTIONS);
    const waiting = acquireEventually(fixture.locker(), 'order');
    await fixture.untilQueued('order', 1);
    await fixture.server.kill();
    await fixture.server.restart('kept');
    await pause(LEASE_MS / 2);
    lease.assertHeld();
    expect(lease.state).toBe('held');
    expect(await lease.release()).toEqual({ released: true });
    const next = await waiting;
    expect(next.token).toBeGreaterThan(lease.token);
    next.assertHeld();
  });

  it('with its data kept: a job that ticks each second misses at most two ticks', async () => {
    const job = holder.job('job', every(1_000));
    const ticks: number[] = [];
    const rings: Promise<void>[] = [];
    const timer = setInterval(() => rings.push(job.ring(() => void ticks.push(Number(currentTick())))), 250);
    const untilTicks = (count: number) => pollUntil(`${count} ticks ran`, () => Promise.resolve(ticks.length >= count));

    try {
      await untilTicks(2);
      await fixture.server.restart('kept');
      await untilTicks(ticks.length + 3);
    } finally {
      clearInterval(timer);
      await Promise.all(rings);
    }

    const dueCount = (ticks.at(-1)! - ticks[0]!) / 1_000 + 1;
    expect(dueCount - new Set(ticks).size).toBeLessThanOrEqual(2);
  });

  it('scripts are flushed repeatedly without affecting any caller', async () => {
    const flushTimer = setInterval(() => void fixture.admin.script('FLUSH'), 1);
    const lockers = [holder, fixture.locker(), fixture.locker()];
    const tokens: bigint[] = [];
    let holders = 0;
    try {
      const turns = lockers.flatMap((locker) =>
        Array.from({ length: 50 }, () =>
          locker.using('order', { ...OPTIONS, handOver: false }, async (lease) => {
            expect(++holders).toBe(1);
            tokens.push(lease.token);
            await Promise.resolve();
            holders--;
          }),
        ),
      );
      await Promise.all(turns);
    } finally {
      clearInterval(flushTimer);
    }
    expect(new Set(tokens).size).toBe(150);
    expect(tokens).toEqual([...tokens].sort((a, b) => (a < b ? -1 : 1)));
    const stats = await fixture.admin.info('commandstats');
    // Proves that the script had to be sent again.
    expect(Number(/cmdstat_eval:calls=(\d+)/.exec(stats)?.[1])).toBeGreaterThan(3);
  });
});

/** F43, F44: the master is killed, and its replica takes over. */
describe('redis: Sentinel failover', () => {
  it('with a holder and a waiter: acquisitions recover, tokens grow, and the lock stays exclusive', async () => {
    const sentinel = await RedisSentinel.start();
    const lockers = [0, 1, 2].map(() => new Locker(redis({ url: sentinel.url })));
    const [holder, waiter, fresh] = lockers as [Locker, Locker, Locker];
    try {
      const lease = await holder.acquire('order', { ...OPTIONS, lease: 10_000 });
      const waiting = acquireEventually(waiter, 'order');
      await sentinel.untilReady();
      const replica = sentinel.servers[1]!;
      await pollUntil('the replica has received the queue', () =>
        replica.administer(async (redis) => (await redis.exists('nestjs-locked:queue{lock:order}')) === 1),
      );
      await sentinel.failOver();
      const free = await acquireEventually(fresh, 'other');
      await free.release();
      lease.assertHeld();
      expect(await Promise.race([waiting, Promise.resolve('waits')])).toBe('waits');
      expect(await lease.release()).toEqual({ released: true });
      const next = await waiting;
      expect(next.token).toBeGreaterThan(lease.token);
      await next.release();
    } finally {
      await Promise.all(lockers.map((locker) => locker.close({ drain: 0 })));
      await sentinel.stop();
    }
  }, 120_000);
});
