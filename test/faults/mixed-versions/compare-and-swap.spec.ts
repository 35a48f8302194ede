// Both versions run in this process, on an imitation of a store: a Map. The specs for MongoDB and Cassandra run
// separate processes on real servers.
import { randomUUID } from 'node:crypto';
import * as presentBackend from '../../../lib/backends/compare-and-swap/index.js';
import * as presentCore from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { countWaiters, DIRECTIONS, type Version } from './fleet/fleet.js';
import { useReleaseLoader } from './fleet/load-package.js';

// Both versions notice the other copy of the package in this process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

class MapStore implements presentBackend.CompareAndSwapAdapter {
  readonly name = 'map';
  readonly records = new Map<string, presentBackend.StoredRecord>();
  /** How many of the next writes to a lock record lose against a rewrite of that record. */
  conflicts = 0;

  read(id: string): Promise<presentBackend.ReadResult> {
    return Promise.resolve({ now: Date.now(), record: this.records.get(id) });
  }

  swap({ id, expectedVersion, version, text }: presentBackend.SwapRequest): Promise<presentBackend.SwapResult> {
    const current = this.records.get(id);
    if (current && id.startsWith('lock:') && this.conflicts-- > 0)
      this.records.set(id, { ...current, version: randomUUID() });
    if (this.records.get(id)?.version !== expectedVersion) return Promise.resolve({ outcome: 'conflict' });
    this.records.set(id, { version, text, writtenAt: Date.now() });
    return Promise.resolve({ outcome: 'applied' });
  }
}

describe('compare-and-swap records in a mixed fleet', () => {
  const load = useReleaseLoader();
  let store: MapStore;
  let lockers: Record<Version, presentCore.Locker>;

  beforeEach(async () => {
    const [core, backend] = [await load('core'), await load('backends/compare-and-swap')];
    expect(core.Locker).not.toBe(presentCore.Locker);
    store = new MapStore();
    lockers = {
      released: new core.Locker(backend.compareAndSwapBackend(store)),
      present: new presentCore.Locker(presentBackend.compareAndSwapBackend(store)),
    };
  });
  afterEach(() => Promise.all([lockers.released.close(), lockers.present.close()]));

  it.each(DIRECTIONS)('pass a key from a %s holder to a %s waiter', async (first, second) => {
    const lease = await lockers[first].acquire('k');
    const next = lockers[second].using('k', { wait: '20s' }, ({ token }) => token);
    const isQueued = (): boolean => countWaiters(store.records.get('lock:k')?.text) === 1;
    await pollUntil('the waiter is queued', () => Promise.resolve(isQueued()));
    expect(await lease.release()).toEqual({ released: true });
    expect(await next).toBeGreaterThan(lease.token);
    expect(await lockers[first].using('k', { wait: 0 }, ({ token }) => token)).toBeGreaterThan(await next);
  });

  it.each(DIRECTIONS)('count the permits of a %s and a %s process together', async (first, second) => {
    const options = { permits: 2, wait: 0 };
    const leases = [await lockers[first].acquire('k', options), await lockers[second].acquire('k', options)];
    expect(await lockers[first].tryAcquire('k', { permits: 2 })).toBeUndefined();
    for (const lease of leases) expect(await lease.release()).toEqual({ released: true });
  });

  it.each(DIRECTIONS)('show the mark of a %s process to a %s process', async (first, second) => {
    expect(await lockers[first].once('seed', () => 'ran')).toBe('ran');
    expect(await lockers[second].once('seed', () => 'ran')).toBeUndefined();
  });

  // A process overwrites a wait marker only if it can parse it.
  it.each(DIRECTIONS)('let the wait marker of a %s process be replaced by a %s process', async (first, second) => {
    const versions = new Set<string | undefined>();
    for (const version of [first, second]) {
      await lockers[version].using('k', () => (store.conflicts = 6));
      expect(store.records.get('wait:k')?.text).toMatch(/^1:\d{1,3}$/);
      versions.add(store.records.get('wait:k')?.version);
    }
    expect(versions.size).toBe(2);
  });
});
