import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeFirstHolder, SharedHolderList } from '../../../lib/backends/sql/shared-locks/shared-holder-list.js';
import { isGrant, type LockTable } from '../../../lib/backends/sql/table/lock-table.js';
import { type AcquireRequest, isBusy, type LockBackend, Locker } from '../../../lib/core/index.js';
import {
  SQL_BACKEND_NAMES,
  SQL_BACKEND_FIXTURES,
  type SqlBackendFixture,
} from '../../support/fixtures/sql-backend.fixtures.js';
import { acquireOrFail, createAcquireRequest } from '../../support/fixtures/sqlite-lock-file.js';
import { COUNTER_SCRIPT, runCountersAndReaders, READER_SCRIPT } from '../../support/processes/counter-processes.js';
import { timeoutForRounds, oneInQuickRun, rounds } from '../../support/rounds.js';
import { now, periodSince } from '../../support/timing/period.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { assertInTime, retryOnStall } from '../../support/timing/retry-on-stall.js';

const LEASE_MS = 60_000;
const SHARED = { mode: 'shared' } as const;

describe.each(SQL_BACKEND_NAMES)('%s: shared locks', (name) => {
  let fixture: SqlBackendFixture;
  let table: LockTable;
  let [backend, otherBackend]: LockBackend[] = [];
  let key: string;

  beforeAll(async () => {
    fixture = await SQL_BACKEND_FIXTURES[name]();
    table = await fixture.table();
    [backend, otherBackend] = [fixture.open(), fixture.open()];
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterAll(async () => {
    for (const client of [backend, otherBackend, table]) await client?.close?.();
    await fixture.stop();
  });

  it('grants exactly 1,000 of 1,000 permits', async () => {
    const first = await table.acquireShared(key, encodeFirstHolder(randomUUID(), 1_000), 1, LEASE_MS, false);
    expect(first && isGrant(first)).toBe(true);
    const seen = await table.readSnapshot(key, 'acquirer');
    if (!seen) throw new Error('The key has no row.');
    let holders = SharedHolderList.fromRow(seen);
    for (let i = 2; i < 1_000; i++) holders = holders.withHolder(randomUUID(), 1_000, LEASE_MS);
    const next = { ...holders.columns, turns: 1, isDurable: true, shouldNotify: false };
    expect(await table.swapHolders(key, seen, next, 'acquirer')).toBe(true);

    const overrides = { key, ...SHARED, permits: 1_000 };
    const last = await acquireOrFail(backend!, overrides);
    expect(isBusy(await otherBackend!.acquire(createAcquireRequest(overrides)))).toBe(true);
    expect(await last.renew?.(LEASE_MS)).not.toBe(false);
    expect(await last.release({ used: 1 })).toBe(true);
    await acquireOrFail(otherBackend!, overrides);
  });

  describe('notifies', () => {
    /** Without a notification, a waiter polls after about a second, and never before 750 ms. */
    const NOTIFIED_WITHIN_MS = 600;

    const expectNotified = (round: () => Promise<[served: Promise<unknown>, trigger: () => Promise<unknown>]>) =>
      retryOnStall(async () => {
        key = randomUUID();
        const [served, trigger] = await round();
        const since = now();
        await trigger();
        await served;
        assertInTime('Waking the waiter', periodSince(since), NOTIFIED_WITHIN_MS);
      });

    it('a waiting writer', async () => {
      await expectNotified(async () => {
        const reader = await acquireOrFail(backend!, { key, ...SHARED });
        const { served } = waitFor(otherBackend!, { key });
        await untilReadersBlocked(backend!, key);
        return [served, () => reader.release({ used: 1 })];
      });
    });

    it('a waiter for a permit', async () => {
      await expectNotified(async () => {
        const permit = await acquireOrFail(backend!, { key, ...SHARED, permits: 1 });
        const { served } = waitFor(otherBackend!, { key, ...SHARED, permits: 1 });
        await untilHasWaiter(table, key);
        return [served, () => permit.release({ used: 1 })];
      });
    });

    it('a reader that waits behind a writer that gives up', async () => {
      await expectNotified(async () => {
        await acquireOrFail(backend!, { key, ...SHARED });
        const writer = waitFor(otherBackend!, { key });
        await untilReadersBlocked(backend!, key);
        return [waitFor(backend!, { key, ...SHARED }).served, () => writer.giveUp()];
      });
    });
  });

  it('rejects a swap based on a stale snapshot, even if the same owner holds the key again', async () => {
    const owner = encodeFirstHolder(randomUUID(), undefined);
    await table.acquireShared(key, owner, 1, 20, false);
    const seen = await table.readSnapshot(key, 'acquirer');
    if (!seen) throw new Error('The key has no row.');
    await sleep(30);
    await table.acquireShared(key, owner, 1, LEASE_MS, false);
    const { columns: holders } = SharedHolderList.fromRow(seen).withHolder('other', 2, 50);
    const next = { ...holders, turns: 1, isDurable: true, shouldNotify: false };
    expect(await table.swapHolders(key, seen, next, 'acquirer')).toBe(false);
    expect(isBusy(await backend!.acquire(createAcquireRequest({ key })))).toBe(true);
  });

  it('stops a holder that releases a permit and requests it again from always winning', async () => {
    let handoffs = 0;
    for (let round = 0; round < 20; round++) {
      key = randomUUID();
      const overrides = { key, ...SHARED, permits: 1 };
      const permit = await acquireOrFail(backend!, overrides);
      const freed = otherBackend!.freed?.(key, new AbortController().signal, undefined, overrides);
      const next = freed?.then(() => otherBackend!.acquire(createAcquireRequest(overrides)));
      await untilHasWaiter(table, key);
      await permit.release({ used: 1 });
      const results = [await backend!.acquire(createAcquireRequest(overrides)), await next];
      if (results[0] && isBusy(results[0])) handoffs++;
      for (const result of results) if (result && !isBusy(result)) await result.release({ used: 1 });
    }
    // Without the fairness delay, the releasing process would win every time.
    expect(handoffs).toBeGreaterThan(10);
  });

  it('passes from writer to writer before a reader that arrived at the same time', async () => {
    for (let round = 0; round < 10; round++) {
      key = randomUUID();
      const held = await acquireOrFail(backend!, { key });
      // A reader yields until 100 ms after `since`. A later `since` makes the order independent of the machine's speed.
      const reader = waitFor(otherBackend!, { key, ...SHARED, since: performance.now() + LEASE_MS });
      const writer = waitFor(otherBackend!, { key });
      await pollUntil('a writer is waiting', async () => (await table.readStatus(key))?.isWriterWaiting === true);
      await held.release({ used: 1 });
      const [writerToken, readerToken] = await Promise.all([writer.served, reader.served]);
      expect(writerToken).toBeLessThan(readerToken!);
    }
  });

  it('keeps a writer’s wait marker when a reader with a stale snapshot writes its own', async () => {
    const held = await acquireOrFail(backend!, { key });
    const seen = await table.readSnapshot(key, 'acquirer');
    await table.waitExclusive(key, { ttlMs: 5_000, refreshBelowMs: 2_500 });
    expect(await table.waitShared(key, seen!, 5_100)).toBe(true);
    expect(await table.readStatus(key)).toMatchObject({ isWriterWaiting: true });
    await held.release({ used: 1 });
  });

  it('keeps a permit waiter’s wait marker when a writer without a marker gives up', async () => {
    const holder = await acquireOrFail(backend!, { key, ...SHARED, permits: 1 });
    const seen = await table.readSnapshot(key, 'acquirer');
    expect(await table.waitShared(key, seen!, 1_000)).toBe(true);
    await otherBackend!.abandon(key, randomUUID());
    const after = await table.readStatus(key);
    expect(after).toMatchObject({ isWriterWaiting: false });
    expect(after?.wantedMs).toBeGreaterThan(250);
    await holder.release({ used: 1 });
  });

  it('writes the row again on a retry, because a server crash can lose a grant that was only read', async () => {
    await acquireOrFail(backend!, { key, ...SHARED });
    const overrides = { key, ...SHARED, owner: randomUUID() };
    await acquireOrFail(otherBackend!, overrides);
    const before = await table.readSnapshot(key, 'acquirer');
    await sleep(5);
    await acquireOrFail(otherBackend!, overrides);
    const after = await table.readSnapshot(key, 'acquirer');
    expect(after?.expiresAt).toBeGreaterThan(before!.expiresAt);
    expect(SharedHolderList.fromRow(after!).size).toBe(2);
  });

  it('blocks readers for at most 2 s after a waiting writer has died', async () => {
    const reader = await acquireOrFail(backend!, { key, ...SHARED });
    // The limit applies even to the long TTL of a writer that has waited for a long time.
    expect(await table.waitExclusive(key, { ttlMs: 3_600_000, refreshBelowMs: 1_000_000 })).toMatchObject({
      isShared: true,
    });
    await untilReadersBlocked(otherBackend!, key);
    expect(await reader.admits?.()).toBe(false);
    await reader.release({ used: 1 });
    const waiting = new Locker(otherBackend!).using(key, { ...SHARED, wait: '10s' }, () => undefined);
    // The extra time covers the rounding of the marker and of the timer.
    await sleep(2_000 + 5);
    await (await acquireOrFail(backend!, { key, ...SHARED })).release({ used: 1 });
    await waiting;
  });

  it('admits readers immediately when a waiting writer shuts down', async () => {
    const reader = await acquireOrFail(backend!, { key, ...SHARED });
    const writer = new Locker(fixture.open());
    const waiting = writer.acquire(key, { wait: '1m' });
    await untilReadersBlocked(otherBackend!, key);
    await Promise.all([expect(waiting).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' }), writer.close()]);
    // Otherwise the writer's marker would last for more than a second.
    expect((await table.readStatus(key))?.wantedMs).toBeLessThanOrEqual(250);
    await reader.release({ used: 1 });
  });

  it('admits readers immediately when a writer gives up just after it was woken', async () => {
    const reader = await acquireOrFail(backend!, { key, ...SHARED });
    await table.waitExclusive(key, { ttlMs: 2_000, refreshBelowMs: 1_500 });
    await otherBackend!.abandon(key, randomUUID());
    expect((await table.readStatus(key))?.wantedMs).toBeLessThanOrEqual(250);
    await reader.release({ used: 1 });
  });

  it('does not block readers with the wait markers of readers that waited for a dead holder', async () => {
    await acquireOrFail(backend!, { key, leaseMs: 200 });
    const controller = new AbortController();
    const wait = async (client: LockBackend) => await client.freed?.(key, controller.signal, undefined, SHARED);
    // `freed` may also resolve while the key is still held.
    do await Promise.all([backend!, otherBackend!].map(wait));
    while ((await backend!.inspect?.(key))?.length);
    await acquireOrFail(backend!, { key, ...SHARED });
    // A reader that arrives together with the first reader would be admitted in any case.
    await sleep(100);
    await expect(acquireOrFail(otherBackend!, { key, ...SHARED })).resolves.toBeDefined();
    controller.abort();
  });

  const WORKLOADS = [
    ['readers among writers', 3, 1],
    ['writers among readers', 1, 3],
  ] as const;
  it.each(oneInQuickRun(SQL_BACKEND_NAMES.indexOf(name), WORKLOADS))(
    'starves no process: %s in tight loops',
    async (_, writers, readers) => {
      const seconds = rounds('countingSeconds');
      const counters = Array.from({ length: writers }, () => COUNTER_SCRIPT);
      const others = Array.from({ length: readers }, () => READER_SCRIPT);
      const { seen } = await runCountersAndReaders(fixture.url, counters, others, seconds);
      for (const { reads, torn } of seen) {
        expect(torn).toBe(0);
        expect(reads).toBeGreaterThan(2.5 * seconds);
      }
    },
    timeoutForRounds(60_000),
  );
});

/** Resolves when new readers are refused. Readers that arrive together are admitted even if a writer is waiting. */
async function untilReadersBlocked(client: LockBackend, key: string): Promise<void> {
  await pollUntil('readers are refused', async () => {
    const result = await client.acquire(createAcquireRequest({ key, ...SHARED }));
    return isBusy(result) || !(await result.release({ used: 1 }));
  });
}

/** Resolves when the key has a wait marker. */
async function untilHasWaiter(table: LockTable, key: string): Promise<void> {
  await pollUntil('a wait marker exists', async () => {
    return Number((await table.readStatus(key))?.wantedMs) > 0;
  });
}

/** Waits for the key like core's acquire loop, then releases it immediately. `served` resolves with the token. */
function waitFor(client: LockBackend, overrides: Partial<AcquireRequest>) {
  const controller = new AbortController();
  const since = performance.now();
  const wait = async (): Promise<bigint | undefined> => {
    while (!controller.signal.aborted) {
      const result = await client.acquire(createAcquireRequest({ since, ...overrides, mayWait: true }));
      if (!isBusy(result)) {
        await result.release({ used: 1 });
        return result.first;
      }
      await client.freed?.(overrides.key ?? '', controller.signal, since, { mode: 'exclusive', ...overrides });
    }
    return undefined;
  };
  const served = wait();
  const giveUp = async (): Promise<void> => {
    controller.abort();
    await served;
  };
  return { served, giveUp };
}
