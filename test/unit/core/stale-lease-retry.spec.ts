import { once } from 'node:events';
import type { Lease, LeaseSet } from '../../../lib/core/index.js';
import { delayReply } from '../../support/core/faulty-backend.js';
import { LEASE, Fixture, watch } from '../../support/core/fixture.js';

describe('other work blocks the event loop between a grant and the start of its work', () => {
  test.each([
    ['most of the lease', 0.6 * LEASE.ms],
    ['until just before the deadline', LEASE.safe + 1],
    ['longer than the lease', 2 * LEASE.ms],
  ])('for %s: using() acquires the key again', async (_, blockMs) => {
    const { locker, clock } = new Fixture();
    const blocking = locker.using('a', { onLost: 'return' }, () => clock.block(blockMs));
    const remainingMs = locker.using('b', { wait: 0 }, (lease) => lease.remainingMs);
    expect(await remainingMs).toBe(LEASE.safe);
    await blocking;
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  test('using() acquires all keys of a list again', async () => {
    const { locker, clock } = new Fixture();
    const getMinRemainingMs = ({ leases }: LeaseSet): number =>
      Math.min(...leases.map((lease: Lease) => lease.remainingMs));
    const blocking = locker.using(['a', 'b'], () => clock.block(0.6 * LEASE.ms));
    expect(await locker.using(['c', 'd'], getMinRemainingMs)).toBe(LEASE.safe);
    await blocking;
  });

  test('acquire() returns a new lease', async () => {
    const { locker, clock } = new Fixture();
    const blocking = locker.using('a', () => clock.block(0.6 * LEASE.ms));
    expect((await locker.acquire('b')).remainingMs).toBe(LEASE.safe);
    await blocking;
  });

  test('lead() starts its term with a new lease', async () => {
    const fixture = new Fixture();
    const { locker, clock } = fixture;
    const terms: number[] = [];
    const leading = ['a', 'b'].map((key) =>
      locker.lead(key, async ({ remainingMs, signal }) => {
        if (terms.push(remainingMs) === 1) clock.block(0.6 * LEASE.ms);
        await once(signal, 'abort');
      }),
    );
    await fixture.settle();
    expect(terms).toEqual([LEASE.safe, LEASE.safe]);
    await Promise.all([locker.close(), ...leading]);
  });

  test('using() rejects without starting the callback if the retry is stale too and `wait` has expired', async () => {
    const { locker, clock } = new Fixture();
    const calls = ['a', 'b', 'c'].map((key) => locker.using(key, { wait: 0 }, () => clock.block(0.6 * LEASE.ms)));
    expect(await Promise.allSettled(calls)).toMatchObject([
      { status: 'fulfilled' },
      { status: 'fulfilled' },
      { reason: { code: 'LOCK_LOST', completed: false } },
    ]);
  });

  test('does not acquire a list again just because a slow backend has aged its first keys', async () => {
    const { locker, clock, backend } = new Fixture();
    backend.always.acquire = backend.always.renew = delayReply(170);
    const using = watch(locker.using(['a', 'b', 'c', 'd', 'e', 'f'], { wait: 0, lease: 600 }, () => 'done'));
    await clock.advance(1_500);
    expect([using.value, backend.count('acquire')]).toEqual(['done', 6]);
  });

  test('a reentrant call joins the outer lease, however little of it is left', async () => {
    const { locker, clock, backend } = new Fixture();
    await locker.using('a', async (outer) => {
      clock.block(0.6 * LEASE.ms);
      expect(await locker.using('a', (inner) => inner.token)).toBe(outer.token);
    });
    expect(backend.count('acquire')).toBe(1);
  });
});
