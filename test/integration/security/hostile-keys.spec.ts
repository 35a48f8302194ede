import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { type Lease, Locker, LockKeyError, type LockBackend } from '../../../lib/core/index.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { connected } from '../../support/clients/connected.js';
import { failure } from '../../unit/core/support/stage.js';
import { families, pairsIn, UNFIT } from './hostile-keys.js';
import { type OwnStore, STORE_NAMES, STORES } from './stores.js';
import { boundOfRounds, rounds } from '../../support/rounds.js';

const SEED = 20_260;
const LEASE = { lease: '1m' } as const;
/** As many at once as a store takes without a queue of seconds, on a machine that is busy with others too. */
const AT_ONCE = 10;

const kin = families(SEED, rounds('keyFamilies'));
const keys = kin.flat();

/** Does it for all, a bounded number at once. */
async function forAll<T, R>(all: readonly T[], work: (one: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let i = 0; i < all.length; i += AT_ONCE) {
    results.push(...(await Promise.all(all.slice(i, i + AT_ONCE).map(work))));
  }
  return results;
}

it(`the corpus has ${pairsIn(kin)} pairs of keys that somebody takes for the same`, () => {
  expect(pairsIn(kin)).toBeGreaterThan(60 * kin.length);
  expect(new Set(keys).size).toBe(keys.length);
});

describe.each(['memory' as const, ...STORE_NAMES])('F63: hostile keys on %s', (name) => {
  let store: OwnStore | undefined;
  let backend: LockBackend;
  let locks: Locker;
  let others: Locker;

  beforeAll(async () => {
    store = name === 'memory' ? undefined : await STORES[name]();
    backend = await loadBackend(store?.url ?? 'memory:?singleProcess=true');
    locks = await connected(new Locker(backend, { namespace: 'shop' }));
    others = await connected(new Locker(store ? await loadBackend(store.url) : backend, { namespace: 'shop' }));
  }, 120_000);

  afterAll(async () => {
    await Promise.all([locks.close({ drain: 0 }), others.close({ drain: 0 })]);
    await store?.stop();
  });

  it(
    'all are held at once, each by one, and given back without a trace',
    async () => {
      const leases = await forAll(keys, (key) => locks.tryAcquire(key, LEASE));
      const refused = keys.filter((_, i) => leases[i] === undefined);
      expect(refused).toEqual([]);
      const again = await forAll(keys, (key) => others.tryAcquire(key, LEASE));
      expect(again.filter((lease) => lease !== undefined)).toEqual([]);
      const ends = await forAll(leases as Lease[], (lease) => lease.release());
      expect(ends.filter(({ released }) => !released)).toEqual([]);
      if (store) await askUntil('nothing of the locks is left', async () => (await store?.residue()) === 0);
    },
    boundOfRounds(120_000),
  );

  it(`${UNFIT.length} that are none are refused before the store hears of them, and cost nobody the connection`, async () => {
    await using held = await locks.acquire('held', LEASE);
    const connections = await store?.connections();
    const asked: string[] = [];
    const spy = Object.create(backend, {
      acquire: { value: ({ key }: { key: string }) => Promise.reject(new Error(String(asked.push(key)))) },
    }) as LockBackend;
    const spied = new Locker(spy);
    for (const key of UNFIT as readonly string[]) {
      const calls = [spied.acquire(key), spied.tryAcquire(key), spied.using(key, () => 'done')];
      for (const call of calls) expect(await failure(call)).toBeInstanceOf(LockKeyError);
    }
    expect(asked).toEqual([]);
    expect(await store?.connections()).toBe(connections);
    held.assertHeld();
    await locks.ping();
    expect(await others.tryAcquire('held')).toBeUndefined();
  });
});
