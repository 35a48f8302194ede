import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isGrant, type LockTable } from '../../../lib/backends/sql/table/lock-table.js';
import { encodeFirstHolder, SharedHolderList } from '../../../lib/backends/sql/shared-locks/shared-holder-list.js';
import { type AcquireRequest, isBusy, type LockBackend, Locker } from '../../../lib/core/index.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { COUNTER, countAndRead, READER } from '../../support/processes/count-together.js';
import { assertInTime, retryOnStall } from '../../support/timing/retry-on-stall.js';
import { boundOfRounds, oneEach, rounds } from '../../support/rounds.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { SHARED_STORE_NAMES, SHARED_STORES, type SharedStore } from '../../integration/backends/shared.stores.js';
import { granted, request } from '../../support/stages/sqlite.lock-file.js';

const LEASE_MS = 60_000;
const SHARED = { mode: 'shared' } as const;

describe.each(SHARED_STORE_NAMES)('%s: a key that several share', (name) => {
  let store: SharedStore;
  let table: LockTable;
  let [one, two]: LockBackend[] = [];
  let key: string;

  beforeAll(async () => {
    store = await SHARED_STORES[name]();
    table = await store.table();
    [one, two] = [store.open(), store.open()];
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterAll(async () => {
    for (const client of [one, two, table]) await client?.close?.();
    await store.stop();
  });

  it('has room for 1,000 permits, and for no more', async () => {
    const first = await table.acquireShared(key, encodeFirstHolder(randomUUID(), 1_000), 1, LEASE_MS, false);
    expect(first && isGrant(first)).toBe(true);
    const seen = await table.readSnapshot(key, 'acquirer');
    if (!seen) throw new Error('nothing stands there');
    let all = SharedHolderList.fromRow(seen);
    for (let i = 2; i < 1_000; i++) all = all.withHolder(randomUUID(), 1_000, LEASE_MS);
    const next = { ...all.columns, turns: 1, isDurable: true, shouldNotify: false };
    expect(await table.swapHolders(key, seen, next, 'acquirer')).toBe(true);

    const wish = { key, ...SHARED, permits: 1_000 };
    const last = await granted(one!, wish);
    expect(isBusy(await two!.acquire(request(wish)))).toBe(true);
    expect(await last.renew?.(LEASE_MS)).not.toBe(false);
    expect(await last.release({ used: 1 })).toBe(true);
    await granted(two!, wish);
  });

  describe('tells of a change', () => {
    /** Who is not told looks by itself after a second, no sooner than 750 ms. */
    const TOLD_MS = 600;

    const expectNotified = (round: () => Promise<[served: Promise<unknown>, begins: () => Promise<unknown>]>) =>
      retryOnStall(async () => {
        key = randomUUID();
        const [served, begins] = await round();
        const since = performance.now();
        await begins();
        await served;
        assertInTime('Waking the waiter', performance.now() - since, TOLD_MS);
      });

    it('who waits for the key alone', async () => {
      await expectNotified(async () => {
        const reader = await granted(one!, { key, ...SHARED });
        const { served } = waitFor(two!, { key });
        await untilClosed(one!, key);
        return [served, () => reader.release({ used: 1 })];
      });
    });

    it('who waits for a place', async () => {
      await expectNotified(async () => {
        const permit = await granted(one!, { key, ...SHARED, permits: 1 });
        const { served } = waitFor(two!, { key, ...SHARED, permits: 1 });
        await untilAwaited(table, key);
        return [served, () => permit.release({ used: 1 })];
      });
    });

    it('who waits behind one who gives up', async () => {
      await expectNotified(async () => {
        await granted(one!, { key, ...SHARED });
        const impatient = waitFor(two!, { key });
        await untilClosed(one!, key);
        return [waitFor(one!, { key, ...SHARED }).served, () => impatient.giveUp()];
      });
    });
  });

  it('is changed only as it was seen, also when the same one has it again', async () => {
    const owner = encodeFirstHolder(randomUUID(), undefined);
    await table.acquireShared(key, owner, 1, 20, false);
    const seen = await table.readSnapshot(key, 'acquirer');
    if (!seen) throw new Error('nothing stands there');
    await sleep(30);
    await table.acquireShared(key, owner, 1, LEASE_MS, false);
    const { columns: holders } = SharedHolderList.fromRow(seen).withHolder('other', 2, 50);
    const next = { ...holders, turns: 1, isDurable: true, shouldNotify: false };
    expect(await table.swapHolders(key, seen, next, 'acquirer')).toBe(false);
    expect(isBusy(await one!.acquire(request({ key })))).toBe(true);
  });

  it('is not won back for ever by who gives a permit back and asks again', async () => {
    let handed = 0;
    for (let round = 0; round < 20; round++) {
      key = randomUUID();
      const wish = { key, ...SHARED, permits: 1 };
      const permit = await granted(one!, wish);
      const told = two!.freed?.(key, new AbortController().signal, undefined, wish);
      const next = told?.then(() => two!.acquire(request(wish)));
      await untilAwaited(table, key);
      await permit.release({ used: 1 });
      const answers = [await one!.acquire(request(wish)), await next];
      if (answers[0] && isBusy(answers[0])) handed++;
      for (const answer of answers) if (answer && !isBusy(answer)) await answer.release({ used: 1 });
    }
    // Who is there already would win every time.
    expect(handed).toBeGreaterThan(10);
  });

  it('goes from writer to writer before readers have it who came at the same time', async () => {
    /** Readers yield to writers for this long. After that, a reader may go first. */
    const GIVES_WAY_MS = 100;
    const round = async (): Promise<void> => {
      key = randomUUID();
      const held = await granted(one!, { key });
      const served: { role: string; afterMs: number }[] = [];
      const since = performance.now();
      const waiting = [{ key, ...SHARED }, { key }].map(async (wish) => {
        await waitFor(two!, wish).served;
        served.push({ role: 'mode' in wish ? 'reader' : 'writer', afterMs: performance.now() - since });
      });
      await askUntil('a writer waits', async () => (await table.readStatus(key))?.isWriterWaiting === true);
      await held.release({ used: 1 });
      await Promise.all(waiting);
      const { role, afterMs } = served[0]!;
      if (role === 'reader') assertInTime('A handoff that went to the reader', afterMs, GIVES_WAY_MS);
      expect(role).toBe('writer');
    };
    for (let i = 0; i < 10; i++) await retryOnStall(round);
  });

  it('keeps the word of who wants it alone, although somebody leaves another one who had not seen it', async () => {
    const held = await granted(one!, { key });
    const seen = await table.readSnapshot(key, 'acquirer');
    await table.waitExclusive(key, { ttlMs: 5_000, refreshBelowMs: 2_500 });
    expect(await table.waitShared(key, seen!, 5_100)).toBe(true);
    expect(await table.readStatus(key)).toMatchObject({ isWriterWaiting: true });
    await held.release({ used: 1 });
  });

  it('keeps the word of who waits for a place, when somebody gives up who wanted it alone and left none', async () => {
    const holder = await granted(one!, { key, ...SHARED, permits: 1 });
    const seen = await table.readSnapshot(key, 'acquirer');
    expect(await table.waitShared(key, seen!, 1_000)).toBe(true);
    await two!.abandon(key, randomUUID());
    const after = await table.readStatus(key);
    expect(after).toMatchObject({ isWriterWaiting: false });
    expect(after?.wantedMs).toBeGreaterThan(250);
    await holder.release({ used: 1 });
  });

  it('is written once more for who asks again, because a crash of the server may lose what was only seen', async () => {
    await granted(one!, { key, ...SHARED });
    const wish = { key, ...SHARED, owner: randomUUID() };
    await granted(two!, wish);
    const before = await table.readSnapshot(key, 'acquirer');
    await sleep(5);
    await granted(two!, wish);
    const after = await table.readSnapshot(key, 'acquirer');
    expect(after?.expiresAt).toBeGreaterThan(before!.expiresAt);
    expect(SharedHolderList.fromRow(after!).size).toBe(2);
  });

  it('is kept from readers by the word of version 0.1.0, which may be an even number', async () => {
    const reader = await granted(one!, { key, ...SHARED });
    const seen = await table.readSnapshot(key, 'acquirer');
    const word = async (ms: number) => [
      await table.waitShared(key, seen!, ms),
      (await table.readStatus(key))?.isWriterWaiting,
    ];
    // As somebody leaves it who waits for a permit, and as that version does.
    expect([await word(1_000), await word(5_000)]).toEqual([
      [true, false],
      [true, true],
    ]);
    await reader.release({ used: 1 });
  });

  it('is kept from readers for 2 s at most by a writer that died while it waited', async () => {
    const reader = await granted(one!, { key, ...SHARED });
    // However long it has waited.
    expect(await table.waitExclusive(key, { ttlMs: 3_600_000, refreshBelowMs: 1_000_000 })).toMatchObject({
      isShared: true,
    });
    await untilClosed(two!, key);
    expect(await reader.admits?.()).toBe(false);
    await reader.release({ used: 1 });
    const since = performance.now();
    const { delayMs } = await withSchedulerDelay(async () => {
      const locks = new Locker(two!);
      await locks.using(key, { ...SHARED, wait: '10s' }, () => undefined);
    });
    expect(performance.now() - since).toBeLessThan(2_500 + 3 * delayMs);
  });

  it('is free for readers at once when a writer that waits shuts down', async () => {
    const reader = await granted(one!, { key, ...SHARED });
    const writer = new Locker(store.open());
    const waiting = writer.acquire(key, { wait: '1m' });
    await untilClosed(two!, key);
    await Promise.all([expect(waiting).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' }), writer.close()]);
    // Its word would last for a second and more.
    expect((await table.readStatus(key))?.wantedMs).toBeLessThanOrEqual(250);
    await reader.release({ used: 1 });
  });

  it('is free for readers at once when a writer gives up that was just told to look', async () => {
    const reader = await granted(one!, { key, ...SHARED });
    await table.waitExclusive(key, { ttlMs: 2_000, refreshBelowMs: 1_500 });
    await two!.abandon(key, randomUUID());
    expect((await table.readStatus(key))?.wantedMs).toBeLessThanOrEqual(250);
    await reader.release({ used: 1 });
  });

  it('is not kept from readers by those who waited for one who died', async () => {
    await granted(one!, { key, leaseMs: 200 });
    const patience = new AbortController();
    const wait = [one!, two!].map(async (client) => client.freed?.(key, patience.signal, undefined, SHARED));
    await Promise.all(wait);
    await granted(one!, { key, ...SHARED });
    // Who comes together with the first one is let in anyway.
    await sleep(100);
    await expect(granted(two!, { key, ...SHARED })).resolves.toBeDefined();
    patience.abort();
  });

  const CROWDS = [
    ['readers among writers', 3, 1],
    ['writers among readers', 1, 3],
  ] as const;
  it.each(oneEach(SHARED_STORE_NAMES.indexOf(name), CROWDS))(
    'starves nobody: %s who never rest',
    async (_, writers, readers) => {
      const seconds = rounds('countingSeconds');
      const counters = Array.from({ length: writers }, () => COUNTER);
      const others = Array.from({ length: readers }, () => READER);
      const { seen } = await countAndRead(store.url, counters, others, seconds);
      for (const { reads, torn } of seen) {
        expect(torn).toBe(0);
        expect(reads).toBeGreaterThan(2.5 * seconds);
      }
    },
    boundOfRounds(60_000),
  );
});

/** Settles when no reader is let in any more. Those who come together have the key together, whoever waits. */
async function untilClosed(client: LockBackend, key: string): Promise<void> {
  await askUntil('readers are kept out', async () => {
    const answer = await client.acquire(request({ key, ...SHARED }));
    return isBusy(answer) || !(await answer.release({ used: 1 }));
  });
}

/** Settles when somebody waits for a place. */
async function untilAwaited(table: LockTable, key: string): Promise<void> {
  await askUntil('somebody waits for a place', async () => {
    return Number((await table.readStatus(key))?.wantedMs) > 0;
  });
}

/** Waits as core does it, and gives the key back at once. */
function waitFor(client: LockBackend, wish: Partial<AcquireRequest>) {
  const patience = new AbortController();
  const since = performance.now();
  const wait = async (): Promise<void> => {
    while (!patience.signal.aborted) {
      const answer = await client.acquire(request({ ...wish, since, mayWait: true }));
      if (!isBusy(answer)) {
        await answer.release({ used: 1 });
        return;
      }
      await client.freed?.(wish.key ?? '', patience.signal, since, { mode: 'exclusive', ...wish });
    }
  };
  const served = wait();
  const giveUp = async (): Promise<void> => {
    patience.abort();
    await served;
  };
  return { served, giveUp };
}
