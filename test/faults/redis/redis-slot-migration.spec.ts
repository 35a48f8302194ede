import { redis } from '../../../lib/backends/redis/index.js';
import { type Lease, type LockBackend, Locker } from '../../../lib/core/index.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import type { RedisServer } from '../../support/servers/redis-server.js';

const LEASE_MS = 3_000;
const OPTIONS = { lease: LEASE_MS, wait: 20_000, handOver: false } as const;

/** A slot migrates to another master while its locks are in use. */
describe('redis cluster: slot migration', () => {
  let cluster: RedisCluster;
  const lockers: Locker[] = [];

  beforeAll(async () => {
    cluster = await RedisCluster.start();
  }, 300_000);

  afterAll(async () => {
    await Promise.all(lockers.map((createLocker) => createLocker.close({ drain: 0 })));
    await cluster.stop();
  });

  function createBackend(): LockBackend {
    const backend = redis({ url: cluster.url });
    lockers.push(new Locker(backend));
    return backend;
  }

  function createLocker(): Locker {
    createBackend();
    return lockers.at(-1)!;
  }

  async function locateSlot(key: string): Promise<{ slot: number; from: RedisServer; to: RedisServer }> {
    const slot = await cluster.getSlot(`lock:${key}`);
    const from = await cluster.getSlotOwner(slot);
    return { slot, from, to: cluster.nodes.find((node) => node !== from)! };
  }

  const getState = (lease: Lease): string => (lease.assertHeld(), lease.state);

  it('renews and releases held locks during the migration, and keeps them afterwards', async () => {
    const locks = createLocker();
    const keys = ['{held}:kept', '{held}:released', '{held}:other'];
    const [kept, released] = await Promise.all(keys.map((key) => locks.acquire(key, OPTIONS)));
    const { slot, from, to } = await locateSlot(keys[0]!);
    await cluster.moveSlot(slot, from, to, async (progress) => {
      expect(progress.left.length).toBeGreaterThan(0);
      // Longer than the lease, so the lock only survives if it is renewed.
      await new Promise((resolve) => setTimeout(resolve, LEASE_MS * 1.2));
      expect(getState(kept!)).toBe('held');
      expect(await released!.release()).toEqual({ released: true });
      const found = await from.administer((redis) => redis.exists('lock:{held}:released').catch(() => 0));
      expect(found).toBe(0);
    });
    expect(getState(kept!)).toBe('held');
    expect(await kept!.release()).toEqual({ released: true });
    const next = await createLocker().acquire('{held}:released', OPTIONS);
    expect(next.token).toBeGreaterThan(released!.token);
    await next.release();
  }, 60_000);

  it('reads and replaces marks during the migration, whether or not they have moved yet', async () => {
    const { marks } = createBackend();
    const keys = ['{marked}:a', '{marked}:b', '{marked}:new'];
    for (const key of keys.slice(0, 2)) expect(await marks!.replace(key, undefined, 'begun')).toBe(true);
    const { slot, from, to } = await locateSlot(keys[0]!);
    await cluster.moveSlot(slot, from, to, async (progress) => {
      expect([progress.moved, progress.left].map((names) => names.length)).toEqual([1, 1]);
      for (const key of keys) {
        const { text } = await marks!.read(key);
        expect(await marks!.replace(key, 'else', 'done')).toBe(false);
        expect(await marks!.replace(key, text, 'done')).toBe(true);
      }
    });
    for (const key of keys) expect((await createBackend().marks!.read(key)).text).toBe('done');
  }, 60_000);

  it('keeps a contended lock exclusive, with growing tokens, and serves every caller', async () => {
    const contenders = [createLocker(), createLocker(), createLocker()];
    const tokens: bigint[] = [];
    let holders = 0;
    let isStopped = false;
    const { slot, from, to } = await locateSlot('{busy}:order');
    const working = contenders.map(async (locks) => {
      for (let turns = 0; !isStopped || turns < 5; turns++) {
        try {
          await locks.using('{busy}:order', OPTIONS, async (lease) => {
            expect(++holders).toBe(1);
            await new Promise((resolve) => setImmediate(resolve));
            lease.assertHeld();
            holders--;
            tokens.push(lease.token);
          });
        } catch (error) {
          // During the migration, an acquisition may fail with a backend error.
          expect(error).toMatchObject({ code: 'LOCK_BACKEND' });
        }
      }
    });
    await cluster.moveSlot(slot, from, to);
    await cluster.moveSlot(slot, to, from, () => new Promise((resolve) => setTimeout(resolve, 300)));
    const grantsBefore = tokens.length;
    isStopped = true;
    await Promise.all(working);
    expect(tokens.length).toBeGreaterThan(grantsBefore);
    expect(tokens).toEqual([...tokens].sort((a, b) => (a < b ? -1 : 1)));
    expect(new Set(tokens).size).toBe(tokens.length);
  }, 60_000);
});
