/*
 * Pairs of keys that an encoding, a collation or a path could confuse stay distinct. Invalid keys are rejected before
 * they reach the backend.
 */
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type Lease, Locker, LockKeyError, type LockBackend } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import { failure } from '../../support/core/fixture.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';
import {
  type DedicatedBackend,
  DEDICATED_BACKEND_NAMES,
  DEDICATED_BACKENDS,
} from '../../support/security/dedicated-backends.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { createKeyFamilies, countPairs, INVALID_KEYS } from './hostile-keys.js';
import { SPEC_TIMEOUTS } from '../../support/timing/spec-timeouts.js';

allowWarnings(/^NESTJS_LOCKED_KEY .* a value is probably missing/);

const SEED = 20_260;
const LEASE = { lease: '1m' } as const;
/** Low enough that requests do not queue for seconds in a backend, even on a busy machine. */
const CONCURRENCY = 10;

const keyFamilies = createKeyFamilies(SEED, rounds('keyFamilies'));
const keys = keyFamilies.flat();

/** Maps the items in batches of `CONCURRENCY`. */
async function mapInBatches<T, R>(items: readonly T[], callback: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let i = 0; i < items.length; i += CONCURRENCY) {
    results.push(...(await Promise.all(items.slice(i, i + CONCURRENCY).map(callback))));
  }
  return results;
}

it(`the corpus has ${countPairs(keyFamilies)} pairs of distinct keys that a backend could confuse`, () => {
  expect(countPairs(keyFamilies)).toBeGreaterThan(60 * keyFamilies.length);
  expect(new Set(keys).size).toBe(keys.length);
});

describe.each(['memory' as const, ...DEDICATED_BACKEND_NAMES])('F63: hostile keys on %s', (name) => {
  let server: DedicatedBackend | undefined;
  let backend: LockBackend;
  let locks: Locker;
  let otherLocks: Locker;

  beforeAll(async () => {
    server = name === 'memory' ? undefined : await DEDICATED_BACKENDS[name]();
    backend = await loadBackend(server?.url ?? 'memory:?singleProcess=true');
    locks = await ensureConnected(new Locker(backend, { ...SPEC_TIMEOUTS, namespace: 'shop' }));
    otherLocks = await ensureConnected(
      new Locker(server ? await loadBackend(server.url) : backend, { ...SPEC_TIMEOUTS, namespace: 'shop' }),
    );
  }, 120_000);

  afterAll(async () => {
    await Promise.all([locks.close({ drain: 0 }), otherLocks.close({ drain: 0 })]);
    await server?.stop();
  });

  it(
    'holds all keys concurrently, each with one holder, and releases them without leftovers',
    async () => {
      const leases = await mapInBatches(keys, (key) => locks.tryAcquire(key, LEASE));
      const busyKeys = keys.filter((_, i) => leases[i] === undefined);
      expect(busyKeys).toEqual([]);
      const secondLeases = await mapInBatches(keys, (key) => otherLocks.tryAcquire(key, LEASE));
      expect(secondLeases.filter((lease) => lease !== undefined)).toEqual([]);
      const releases = await mapInBatches(leases as Lease[], (lease) => lease.release());
      expect(releases.filter(({ released }) => !released)).toEqual([]);
      if (server) await pollUntil('no lock data is left', async () => (await server?.countLeftovers()) === 0);
    },
    timeoutForRounds(120_000),
  );

  it(`rejects ${INVALID_KEYS.length} invalid keys before they reach the backend, and stays connected`, async () => {
    await using held = await locks.acquire('held', LEASE);
    const connections = await server?.countConnections();
    const requestedKeys: string[] = [];
    const spy = Object.create(backend, {
      acquire: { value: ({ key }: { key: string }) => Promise.reject(new Error(String(requestedKeys.push(key)))) },
    }) as LockBackend;
    const spiedLocker = new Locker(spy);
    for (const key of INVALID_KEYS as readonly string[]) {
      const calls = [spiedLocker.acquire(key), spiedLocker.tryAcquire(key), spiedLocker.using(key, () => 'done')];
      for (const call of calls) expect(await failure(call)).toBeInstanceOf(LockKeyError);
    }
    expect(requestedKeys).toEqual([]);
    expect(await server?.countConnections()).toBe(connections);
    held.assertHeld();
    await locks.ping();
    expect(await otherLocks.tryAcquire('held')).toBeUndefined();
  });
});
