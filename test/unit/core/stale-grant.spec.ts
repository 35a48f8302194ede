import type { Lease, LeaseSet } from '../../../lib/core/index.js';
import { LEASE, Stage } from './support/stage.js';

describe('other work blocks the event loop between a grant and the start of its work', () => {
  test.each([
    ['most of the lease', 0.6 * LEASE.ms],
    ['longer than the lease', 2 * LEASE.ms],
  ])('for %s: using() takes the key again', async (_, blockMs) => {
    const { locker, clock } = new Stage();
    const blocking = locker.using('a', { onLost: 'return' }, () => clock.block(blockMs));
    const remainingMs = locker.using('b', (lease) => lease.remainingMs);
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

  test('a reentrant call joins the outer lease, however little of it is left', async () => {
    const { locker, clock, store } = new Stage();
    await locker.using('a', async (outer) => {
      clock.block(0.6 * LEASE.ms);
      expect(await locker.using('a', (inner) => inner.token)).toBe(outer.token);
    });
    expect(store.count('acquire')).toBe(1);
  });
});
