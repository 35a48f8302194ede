/* These tests use an imitation store with a fixed latency, in virtual time. */
import { jest } from '@jest/globals';
import { compareAndSwapBackend } from '../../../../lib/backends/compare-and-swap/index.js';
import type { LockBackend, Wish } from '../../../../lib/core/contract/backend.js';
import { ImitationStore } from '../../../support/imitation-store.js';
import { createSeededRandom } from '../../../support/random.js';
import { SEED } from '../../../support/rounds.js';
import { advance, delay, expectGrant, LEASE_MS, settle, useVirtualTime } from './fixtures.js';

/** A process can sleep through the pause that it has requested. It asks again after four back-offs of up to 64 ms. */
const SECOND_REQUEST_MS = 4 * 64;

useVirtualTime();

let store: ImitationStore;
beforeEach(() => {
  store = new ImitationStore();
  jest.spyOn(Math, 'random').mockImplementation(createSeededRandom(SEED));
});

function open(roundTripMs: number): LockBackend {
  const withLatency = async <T>(call: () => T): Promise<T> => {
    await delay(roundTripMs / 2);
    const result = call();
    await delay(roundTripMs / 2);
    return result;
  };
  return compareAndSwapBackend({
    name: 'imitation',
    read: (id) => withLatency(() => store.read(id)),
    swap: (request) => withLatency(() => ({ outcome: store.swap(request).outcome })),
  });
}

/** Runs `task` while another process acquires and releases the key without a break. */
async function withBusyProcess<T>(wish: Wish, task: () => Promise<T>, limitMs: number): Promise<T> {
  const backend = open(2);
  const end = new AbortController();
  const loop = async (): Promise<void> => {
    while (!end.signal.aborted) await (await expectGrant(backend, { ...wish, mayWait: true })).release({ used: 1 });
  };
  const looping = loop();
  await advance(50);
  try {
    return await settle(task(), limitMs);
  } finally {
    end.abort();
    await settle(looping);
  }
}

describe('while another process writes the record once per round trip', () => {
  it.each([2, 20, 300])('a process with a round trip of %i ms gets the key', async (roundTripMs) => {
    const takeTurn = async (): Promise<boolean> =>
      (await expectGrant(open(roundTripMs), { mayWait: true })).release({ used: 1 });
    expect(await withBusyProcess({ mode: 'exclusive' }, takeTurn, 100 + SECOND_REQUEST_MS + 30 * roundTripMs)).toBe(
      true,
    );
  });

  it('a reader can renew its hold', async () => {
    const hold = await settle(expectGrant(open(4), { mode: 'shared' }));
    const renew = async (): Promise<unknown> => hold.renew?.(LEASE_MS);
    expect(await withBusyProcess({ mode: 'shared' }, renew, 200)).toBeGreaterThan(hold.deadline);
  });
});

it('a process that is alone reads the wait marker once per 16 writes, and never pauses', async () => {
  const backend = open(2);
  const lockRepeatedly = async (): Promise<number> => {
    const start = performance.now();
    for (let i = 0; i < 32; i++) await (await expectGrant(backend)).release({ used: 1 });
    return performance.now() - start;
  };
  // One read of the clock, 64 swaps, and 3 reads of the marker between them.
  expect(await settle(lockRepeatedly())).toBe(2 * (1 + 64 + 3));
});
