/*
 * Several backends contend for one key on an imitation store, in virtual time. The store delays, loses and duplicates
 * messages, its clock steps back, and it removes idle records. The invariants use only what the callers can observe.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { compareAndSwapBackend } from '../../../../lib/backends/compare-and-swap/index.js';
import { type Hold, isBusy, type LockBackend, type Wish } from '../../../../lib/core/contract/backend.js';
import { LockBackendError } from '../../../../lib/core/contract/errors.js';
import { ImitationStore } from '../../../support/imitation-store.js';
import { createSeededRandom } from '../../../support/random.js';
import { IS_FULL_RUN, SEED } from '../../../support/rounds.js';
import { acquire, advance, DAY_MS, delay, settle, useVirtualTime } from './fixtures.js';

const LEASE_MS = 1_000;
const WISHES: readonly Wish[] = [
  { mode: 'exclusive' },
  { mode: 'exclusive' },
  { mode: 'shared' },
  { mode: 'shared', permits: 2 },
  { mode: 'shared', permits: 2 },
  { mode: 'shared', permits: 3 },
];

interface Holder extends Wish {
  /** Until when the caller may rely on its hold. */
  until: number;
}

class Model {
  readonly counts = { grants: 0, grantsAfterQueueing: 0, sharedGrants: 0 };
  readonly #holders = new Set<Holder>();
  /** The requests that the backend has reported as queued, and that are neither granted nor cancelled. */
  readonly #queued = new Set<Wish>();
  readonly #usedTokens = new Set<bigint>();
  #highestToken = 0n;
  #highestExclusiveToken = 0n;

  constructor(
    private readonly store: ImitationStore,
    private readonly random: () => number,
  ) {}

  async takeTurn(backend: LockBackend): Promise<void> {
    const { random } = this;
    const wish = { ...(WISHES[Math.floor(random() * WISHES.length)] as Wish) };
    const queuedBefore = [...this.#queued];
    const tokenBefore = this.#highestToken;
    const controller = new AbortController();
    const cancel = (): void => {
      this.#queued.delete(wish);
      controller.abort();
    };
    if (random() < 0.15) setTimeout(cancel, random() * 50);
    if (random() < 0.05) this.store.clockOffsetMs -= Math.floor(random() * 500);
    const result = await acquireLikeCore(backend, {
      ...wish,
      owner: randomUUID(),
      leaseMs: LEASE_MS,
      turns: 1 + Math.floor(random() * 5_000),
      mayWait: random() < 0.85,
      signal: controller.signal,
      onQueued: () => {
        if (!controller.signal.aborted) this.#queued.add(wish);
      },
    });
    if (this.#queued.delete(wish)) this.counts.grantsAfterQueueing++;
    if (isBusy(result)) return;

    const overtaken = queuedBefore.filter((other) => this.#queued.has(other) && mustWaitFor(wish, other));
    assert.deepEqual(overtaken, [], 'a request overtook an earlier waiter');
    const holder = { ...wish, until: result.deadline };
    this.#checkExclusion(holder);
    const used = 1 + Math.floor(random() * result.count);
    this.#checkTokens(wish, result, used, tokenBefore);
    await this.#work(holder, result, used);
  }

  #checkExclusion(holder: Holder): void {
    const live = [...this.#holders, holder].filter(({ until }) => until > performance.now());
    this.#holders.add(holder);
    this.counts.grants++;
    if (live.length <= 1) return;
    this.counts.sharedGrants++;
    assert.ok(!live.some(({ mode }) => mode === 'exclusive'), 'an exclusive hold overlapped with another hold');
    assert.ok(!live.some(({ permits = Infinity }) => live.length > permits), 'there are more holders than permits');
  }

  /** The replies to shared requests can arrive in any order, so those are not compared with concurrent shared grants. */
  #checkTokens({ mode }: Wish, { first }: Hold, used: number, tokenBefore: bigint): void {
    const last = first + BigInt(used - 1);
    const floors = mode === 'exclusive' ? [this.#highestToken] : [tokenBefore, this.#highestExclusiveToken];
    for (const floor of floors) assert.ok(first > floor, 'a fencing token went backwards');
    for (const token of new Set([first, last])) {
      assert.ok(!this.#usedTokens.has(token), 'a fencing token was issued twice');
      this.#usedTokens.add(token);
    }
    if (last > this.#highestToken) this.#highestToken = last;
    if (mode === 'exclusive') this.#highestExclusiveToken = last;
  }

  async #work(holder: Holder, hold: Hold, used: number): Promise<void> {
    const { random } = this;
    await delay(random() * 30);
    if (random() < 0.3) {
      const deadline = await hold.renew?.(LEASE_MS);
      assert.ok(deadline, 'a live hold could not be renewed');
      holder.until = deadline;
    }
    // The process crashes, and the hold is left to expire.
    if (random() < 0.05) return;
    const keepMs = random() < 0.1 ? 40 : 0;
    holder.until = performance.now() + keepMs - 1;
    assert.equal(await hold.release({ used, keepMs }), true, 'the release of a live hold reported a lost hold');
  }
}

/**
 * The backend fails if a swap may still be applied and could contradict its result. The core then repeats the request
 * with the same owner, and so does the model, once. Every other error fails the test.
 */
async function acquireLikeCore(...args: Parameters<typeof acquire>): ReturnType<typeof acquire> {
  try {
    return await acquire(...args);
  } catch (error) {
    const isUnconfirmed = error instanceof LockBackendError && error.message.startsWith('A write was not confirmed');
    if (!isUnconfirmed || !error.transient) throw error;
    return await acquire(...args);
  }
}

/** Whether a request cannot be granted while an earlier one is still waiting. */
function mustWaitFor(later: Wish, earlier: Wish): boolean {
  return later.mode === 'exclusive' || earlier.mode === 'exclusive';
}

useVirtualTime();

it.each(Array.from({ length: IS_FULL_RUN ? 60 : 6 }, (_, i) => SEED + i))(
  'keeps mutual exclusion, permit limits, token order and queue order with seed %i',
  async (seed) => {
    const random = createSeededRandom(seed);
    jest.spyOn(Math, 'random').mockImplementation(random);
    const store = new ImitationStore();
    const model = new Model(store, random);
    const backends = [0, 1, 2, 3].map((i) =>
      compareAndSwapBackend(
        store.createAdapter({ random, delay, maxDelayMs: 4, hasFullReplies: i < 2, canWatch: i % 2 === 0 }),
      ),
    );
    const work = async (backend: LockBackend): Promise<void> => {
      for (let turn = 0; turn < 8; turn++) await model.takeTurn(backend);
    };

    for (let round = 0; round < 2; round++) {
      await settle(Promise.all([...backends, ...backends].map(work)));
      await advance(DAY_MS + 60_000);
      store.removeExpired();
      expect(store.records.size).toBe(0);
      store.clockOffsetMs -= DAY_MS / 2;
      // A copy of the very first swap arrives after the cleanup, and restores a record with an old token.
      if (seed % 2 === 0 && store.swaps[0]) store.swap(store.swaps[0]);
    }

    // The run must have exercised the invariants.
    expect(model.counts.grants).toBeGreaterThan(60);
    expect(model.counts.grantsAfterQueueing).toBeGreaterThan(30);
    expect(model.counts.sharedGrants).toBeGreaterThan(5);
  },
);
