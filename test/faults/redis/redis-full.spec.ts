import { setTimeout as pause } from 'node:timers/promises';
import type { Lease, Locker } from '../../../lib/core/index.js';
import { MarkLocks } from '../../../lib/nest/nestjs-locks/mark-locks.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

const LEASE_MS = 2_000;
const OPTIONS = { lease: LEASE_MS, wait: 20_000, handOver: false } as const;

/** F49: the server is out of memory, with the policy `noeviction`. */
describe('redis: maxmemory is reached', () => {
  let fixture: RedisFixture;
  let holder: Locker;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
    holder = fixture.locker();
  }, 120_000);

  afterEach(() => fixture.stop());

  const exhaustMemory = (): Promise<unknown> => fixture.admin.config('SET', 'maxmemory', '1');
  const restoreMemory = (): Promise<unknown> => fixture.admin.config('SET', 'maxmemory', '0');

  it('still renews and releases held locks, and respects minHold', async () => {
    const [kept, released, held] = await Promise.all(
      ['kept', 'released', 'held'].map((key) =>
        holder.acquire(key, { ...OPTIONS, minHold: key === 'kept' ? 60_000 : 0 }),
      ),
    );
    await exhaustMemory();
    await pause(2 * LEASE_MS);
    held!.assertHeld();
    expect(await released!.release()).toEqual({ released: true });
    expect(await kept!.release()).toEqual({ released: true });
    expect(await fixture.admin.exists('lock:released')).toBe(0);
    expect(await fixture.admin.pttl('lock:kept')).toBeGreaterThan(50_000);
    held!.assertHeld();
  });

  it('still renews and releases claims, but rejects a claim on a new key', async () => {
    await holder.claim('seat', { owner: 'ann', ttl: '1m' });
    await exhaustMemory();
    expect(await holder.claim('seat', { owner: 'ann', ttl: '1h' })).toMatchObject({ claimed: true });
    expect((await holder.getClaim('seat'))!.expiresAt.getTime()).toBeGreaterThan(Date.now() + 30 * 60_000);
    expect(await holder.releaseClaim('seat', 'ann')).toBe(true);
    await expect(holder.claim('new seat', { owner: 'ann', ttl: '1m' })).rejects.toThrow('maxmemory');
  });

  it('still renews and releases the locks of LockedStore', async () => {
    const locks = new MarkLocks(holder.marks!, '');
    await locks.acquire('job', 'a', 60_000);
    await exhaustMemory();
    expect([await locks.renew('job', 'a', 60_000), await locks.release('job', 'a')]).toEqual([true, true]);
  });

  it.each([
    ['with an expiry', 60_000, expect.closeTo(60_000, -5)],
    ['without an expiry', undefined, -1],
  ])('still replaces a mark %s, and accepts a retry of that write', async (_, keepMs, remainingMs) => {
    const marks = holder.marks!;
    await marks.replace('job', undefined, 'old', 3_600_000);
    const [name = ''] = await fixture.admin.keys('nestjs-locked:mark{lock:job}');
    await exhaustMemory();
    expect(await marks.replace('job', 'old', 'new', keepMs)).toBe(true);
    expect(await fixture.admin.pttl(name)).toEqual(remainingMs);
    expect(await marks.replace('job', 'old', 'new', 3_600_000)).toBe(true);
    expect(await fixture.admin.pttl(name)).toEqual(remainingMs);
  });

  it('keeps queued waiters and serves them in order, but rejects new ones', async () => {
    const lease = await holder.acquire('order', OPTIONS);
    const served: number[] = [];
    const waiting: Promise<unknown>[] = [];
    for (let n = 1; n <= 3; n++) {
      waiting.push(fixture.locker().using('order', OPTIONS, () => served.push(n)));
      await fixture.untilQueued('order', n);
    }
    await exhaustMemory();
    // Long enough that each waiter must poll several times to keep its queue entry.
    await pause(2 * LEASE_MS);
    expect(await fixture.queueLength('order')).toBe(3);
    await expect(fixture.locker().acquire('order', OPTIONS)).rejects.toMatchObject({ outcome: 'not-applied' });
    expect(await lease.release()).toEqual({ released: true });
    await Promise.all(waiting);
    expect(served).toEqual([1, 2, 3]);
    expect(await fixture.leftoverKeys()).toEqual([]);
  });

  it('rejects a new caller, whether the key is free or held, and serves it once memory is available', async () => {
    await holder.acquire('held', OPTIONS);
    const newcomer = fixture.locker();
    await newcomer.using('free', OPTIONS, () => undefined);
    await exhaustMemory();
    const errors = await Promise.all(
      ['held', 'free'].map((key) => newcomer.acquire(key, OPTIONS).catch((error: unknown) => error)),
    );
    const expected = { transient: true, outcome: 'not-applied', message: expect.stringContaining('maxmemory') };
    expect(errors).toMatchObject([expected, expected]);
    expect(await newcomer.tryAcquire('held')).toBeUndefined();
    await restoreMemory();
    const lease: Lease = await newcomer.acquire('free', OPTIONS);
    lease.assertHeld();
  });
});
