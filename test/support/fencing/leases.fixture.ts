import { setTimeout as sleep } from 'node:timers/promises';
import { memory } from '../../../lib/backends/memory/index.js';
import { type Lease, Locker, type LockerOptions } from '../../../lib/core/index.js';

const lockers: Locker[] = [];

// Otherwise, their leases would be renewed until the Jest worker exits, and slow down its later specs.
afterAll(() => Promise.all(lockers.map((locker) => locker.close({ drain: 0 }))));

/** Creates a locker with its own memory backend, so it can acquire a key that another locker holds. */
export function createLocker({ strict }: Pick<LockerOptions, 'strict'> = {}): Locker {
  const locker = new Locker(memory({ singleProcess: true }), { lease: '30s', strict });
  lockers.push(locker);
  return locker;
}

/** Returns a lease whose token is larger than all earlier ones, because the tokens of new backends follow the clock. */
export async function acquireNewer(key: string): Promise<Lease> {
  await sleep(2);
  return await createLocker().acquire(key);
}

/** Returns two leases on one key that both appear to be held, as when a paused holder has been replaced. */
export async function acquireOlderAndNewer(key: string): Promise<{ older: Lease; newer: Lease }> {
  return { older: await createLocker().acquire(key), newer: await acquireNewer(key) };
}
