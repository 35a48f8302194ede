/* These tests use an imitation store and virtual time, so that they control what each hint shows. */
import {
  type CompareAndSwapAdapter,
  compareAndSwapBackend,
  type StoredRecord,
} from '../../../../lib/backends/compare-and-swap/index.js';
import type { LockBackend } from '../../../../lib/core/contract/backend.js';
import { ImitationStore } from '../../../support/imitation-store.js';
import { acquire, advance, delay, expectGrant, KEY, LEASE_MS, LOCK_ID, settle, useVirtualTime } from './fixtures.js';

useVirtualTime();

let store: ImitationStore;
/** What `peek` returns instead of the current record. */
let staleHint: StoredRecord | undefined;
beforeEach(() => {
  store = new ImitationStore();
  staleHint = undefined;
});

function open(overrides: Partial<CompareAndSwapAdapter> = {}): LockBackend {
  const peek = async (id: string): Promise<StoredRecord | undefined> => staleHint ?? store.records.get(id);
  return compareAndSwapBackend({ ...store.createAdapter(), peek, ...overrides });
}

const getRecord = (): StoredRecord => store.records.get(LOCK_ID)!;

describe('a waiter whose adapter has hints', () => {
  it('polls without a read, and takes the key with one swap', async () => {
    const hold = await expectGrant(open());
    const waiter = expectGrant(open(), { mayWait: true });
    await advance(0);
    store.calls.length = 0;
    await advance(200);
    expect(store.calls).toEqual([]);
    await hold.release({ used: 1 });
    store.calls.length = 0;
    await settle(waiter, 70);
    expect(store.calls).toEqual(['swap']);
  });

  it('gets the key when it refreshes its queue entry, if the hints never change', async () => {
    const hold = await expectGrant(open());
    const waiter = expectGrant(open(), { mayWait: true });
    await advance(0);
    staleHint = getRecord();
    await hold.release({ used: 1 });
    await settle(waiter, 1_200);
  });

  it.each([
    ['is free', (text: string) => JSON.stringify({ ...(JSON.parse(text) as object), holders: [] })],
    ['has expired', (text: string) => text.replace(/"x",\d{13},/, '"x",1,')],
  ])('does not take a held key, and keeps its position, if a hint says that it %s', async (_, change) => {
    const hold = await expectGrant(open());
    const waiter = expectGrant(open(), { mayWait: true });
    await advance(0);
    staleHint = { ...getRecord(), version: 'rolled back', text: change(getRecord().text) };
    expect(staleHint.text).not.toBe(getRecord().text);
    void acquire(open(), { mayWait: true });
    await advance(5_000);
    expect(await hold.release({ used: 1 })).toBe(true);
    await settle(waiter, 130);
  });

  it.each([
    ['there is no hint', async () => undefined, 130],
    ['a hint gets no reply', () => new Promise<never>(() => undefined), 1_400],
  ])('reads the record if %s', async (_, peek, limitMs) => {
    const hold = await expectGrant(open());
    const waiter = expectGrant(open({ peek }), { mayWait: true });
    await advance(10);
    await hold.release({ used: 1 });
    await settle(waiter, limitMs);
  });

  it('reads the record when a watch reports a change', async () => {
    const hold = await expectGrant(open());
    const waiter = expectGrant(open(store.createAdapter({ canWatch: true })), { mayWait: true });
    await advance(200);
    staleHint = getRecord();
    await hold.release({ used: 1 });
    await settle(waiter, 5);
  });

  it("takes over a dead holder's key on time after the server's clock has stepped forwards", async () => {
    await expectGrant(open());
    const waiter = expectGrant(open(), { mayWait: true });
    await advance(200);
    store.clockOffsetMs = 5_000;
    await settle(waiter, LEASE_MS - store.clockOffsetMs);
  });

  it("keeps its position after the server's clock has stepped forwards", async () => {
    const hold = await expectGrant(open(), { leaseMs: 60_000 });
    const waiter = expectGrant(open(), { mayWait: true });
    await advance(200);
    store.clockOffsetMs = 2_500;
    await advance(3_000);
    void acquire(open(), { mayWait: true });
    await advance(4_000);
    await hold.release({ used: 1 });
    await settle(waiter, 130);
  });

  it('does not keep refreshing its queue entry early after one slow read', async () => {
    await expectGrant(open(), { leaseMs: 60_000 });
    const delaysMs = [900];
    const read: CompareAndSwapAdapter['read'] = async (id) => {
      if (id === LOCK_ID) await delay(delaysMs.pop() ?? 0);
      return store.read(id);
    };
    void acquire(open({ ...store.createAdapter({ hasFullReplies: true }), read }), { mayWait: true });
    await advance(10_000);
    store.swaps.length = 0;
    await advance(5_000);
    expect(store.swaps.length).toBeLessThanOrEqual(5);
  });

  it('rejects a hint with a time in seconds', async () => {
    await expectGrant(open());
    staleHint = { ...getRecord(), writtenAt: 1.8e9 };
    await expect(settle(acquire(open(), { mayWait: true }), 100)).rejects.toThrow('`writtenAt` must be');
  });
});

describe('a stale hint', () => {
  it('makes a free key neither busy nor listed', async () => {
    const backend = open();
    const hold = await expectGrant(open());
    expect(await acquire(backend)).toMatchObject({ busy: true });
    staleHint = getRecord();
    await hold.release({ used: 1 });
    const otherBackend = open();
    await (await expectGrant(backend)).release({ used: 1 });
    expect(await otherBackend.inspect?.(KEY)).toEqual([]);
    expect(await otherBackend.inspect?.(KEY)).toEqual([]);
  });

  it('does not answer an operation that shares a batch with a poll', async () => {
    const replies: (() => void)[] = [];
    const backend = open({
      read: async (id) => {
        if (staleHint && replies.length === 0) await new Promise<void>((resolve) => replies.push(resolve));
        return store.read(id);
      },
    });
    await expectGrant(open());
    void acquire(backend, { mayWait: true });
    await advance(0);
    staleHint = { ...getRecord(), version: 'rolled back', text: getRecord().text.replace(/\d{16},1\]/, '1,1]') };
    // The first inspection holds up the next poll, so that the second one joins the poll's batch.
    void backend.inspect?.(KEY);
    await advance(10);
    const holds = backend.inspect?.(KEY);
    replies[0]!();
    expect((await holds)?.[0]?.token).toBeGreaterThan(1n);
  });
});
