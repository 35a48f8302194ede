import { once } from 'node:events';
import type { Lease, LeaseSet } from '../../../lib/core/index.js';
import { answeredAfter } from './support/faulty-store.js';
import { LEASE, Stage, watch } from './support/stage.js';

describe('other work blocks the event loop between a grant and the start of its work', () => {
  test.each([
    ['most of the lease', 0.6 * LEASE.ms],
    ['until just before the deadline', LEASE.safe + 1],
    ['longer than the lease', 2 * LEASE.ms],
  ])('for %s: using() takes the key again', async (_, blockMs) => {
    const { locker, clock } = new Stage();
    const blocking = locker.using('a', { onLost: 'return' }, () => clock.block(blockMs));
    const remainingMs = locker.using('b', { wait: 0 }, (lease) => lease.remainingMs);
    expect(await remainingMs).toBe(LEASE.safe);
    await blocking;
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  test('using() takes all keys of a list again', async () => {
    const { locker, clock } = new Stage();
    const shortest = ({ leases }: LeaseSet): number => Math.min(...leases.map((lease: Lease) => lease.remainingMs));
    const blocking = locker.using(['a', 'b'], () => clock.block(0.6 * LEASE.ms));
    expect(await locker.using(['c', 'd'], shortest)).toBe(LEASE.safe);
    await blocking;
  });

  test('acquire() returns a new lease', async () => {
    const { locker, clock } = new Stage();
    const blocking = locker.using('a', () => clock.block(0.6 * LEASE.ms));
    expect((await locker.acquire('b')).remainingMs).toBe(LEASE.safe);
    await blocking;
  });

  test('lead() starts its term with a new lease', async () => {
    const stage = new Stage();
    const { locker, clock } = stage;
    const terms: number[] = [];
    const leading = ['a', 'b'].map((key) =>
      locker.lead(key, async ({ remainingMs, signal }) => {
        if (terms.push(remainingMs) === 1) clock.block(0.6 * LEASE.ms);
        await once(signal, 'abort');
      }),
    );
    await stage.settle();
    expect(terms).toEqual([LEASE.safe, LEASE.safe]);
    await Promise.all([locker.close(), ...leading]);
  });

  test('using() gives up without starting its work if the retake is stale too, and the wait is over', async () => {
    const { locker, clock } = new Stage();
    const calls = ['a', 'b', 'c'].map((key) => locker.using(key, { wait: 0 }, () => clock.block(0.6 * LEASE.ms)));
    expect(await Promise.allSettled(calls)).toMatchObject([
      { status: 'fulfilled' },
      { status: 'fulfilled' },
      { reason: { code: 'LOCK_LOST', completed: false } },
    ]);
  });

  test('a list of keys is not taken again because a slow backend has aged its first keys', async () => {
    const { locker, clock, store } = new Stage();
    store.always.acquire = store.always.renew = answeredAfter(170);
    const using = watch(locker.using(['a', 'b', 'c', 'd', 'e', 'f'], { wait: 0, lease: 600 }, () => 'done'));
    await clock.advance(1_500);
    expect([using.value, store.count('acquire')]).toEqual(['done', 6]);
  });

  test('a reentrant call joins the outer lease, however little of it is left', async () => {
    const { locker, clock, store } = new Stage();
    await locker.using('a', async (outer) => {
      clock.block(0.6 * LEASE.ms);
      expect(await locker.using('a', (inner) => inner.token)).toBe(outer.token);
    });
    expect(store.count('acquire')).toBe(1);
  });
});
