import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { type AcquireRequest, type Busy, type Hold, isBusy, type LockBackend } from '../../core/contract/backend.js';
import { LONG_LEASE_MS, ROUNDING_MS, type Rules, type RuleContext, tokenAfter } from './rule-context.js';

const SHARED = { mode: 'shared' } as const;
const POLL_INTERVAL_MS = 5;
/** A backend may let readers join a shared hold that is younger than this, even if a writer is waiting. */
const JOIN_WINDOW_MS = 60;

function permits(count: number): Partial<AcquireRequest> {
  return { mode: 'shared', permits: count };
}

/** Waits for the key: in the backend's queue if the backend has one, and otherwise by retrying after each wake-up. */
class Waiter {
  readonly #cancellation = new AbortController();
  readonly #signal: AbortSignal;
  readonly result: Promise<Hold | Busy>;
  readonly #request: Partial<AcquireRequest>;

  constructor(
    private readonly context: RuleContext,
    private readonly client: LockBackend,
    request: Partial<AcquireRequest>,
  ) {
    this.#signal = AbortSignal.any([this.#cancellation.signal, context.endSignal]);
    this.#request = { owner: randomUUID(), mayWait: true, signal: this.#signal, ...request };
    this.result = this.#wait();
    // Avoid an unhandled rejection. The error surfaces where the promise is awaited.
    this.result.catch(() => undefined);
  }

  cancel(): void {
    this.#cancellation.abort();
  }

  async expectGrant(extraMs = 0): Promise<Hold> {
    if (extraMs > 0) await Promise.race([this.result, sleep(extraMs)]);
    const hold = await this.context.expectSoon('the grant to a waiter', this.result);
    if (isBusy(hold)) assert.fail('the backend returned busy to a waiter instead of granting the key');
    return hold;
  }

  async #wait(): Promise<Hold | Busy> {
    const since = performance.now();

    for (;;) {
      const result = await this.context.acquire(this.client, this.#request);
      if (!isBusy(result) || this.#signal.aborted || this.client.waits) return result;
      const { mode = 'exclusive', permits: limit } = this.#request;
      const round = AbortSignal.any([
        this.#signal,
        AbortSignal.timeout(Math.ceil(result.remainingMs ?? LONG_LEASE_MS) + 1),
      ]);
      await this.client.freed?.(this.context.key, round, since, { mode, permits: limit }).catch(() => undefined);
      // Yield so that timers still fire if a faulty backend keeps reporting the key as free and then refusing it.
      await setImmediate();
    }
  }
}

/** Resolves when the backend has registered an exclusive waiter, which shows in its refusal of new shared holds. */
async function waitForExclusiveWaiter(context: RuleContext, client: LockBackend): Promise<void> {
  const poll = async (): Promise<void> => {
    while (!context.endSignal.aborted) {
      const result = await context.acquire(client, SHARED);
      if (isBusy(result)) return;
      await result.release({ used: 1 });
      await sleep(POLL_INTERVAL_MS);
    }
  };

  await context.expectSoon('the backend to refuse shared requests because of an exclusive waiter', poll());
}

const RULES: Rules = {
  'shared holds can coexist, but not with an exclusive hold': async (context) => {
    const sharedHolds = [context.clientA, context.clientA, context.clientB].map((client) =>
      context.expectGrant(client, SHARED),
    );
    const [last, ...others] = await Promise.all(sharedHolds);

    for (const hold of others) {
      assert.equal(await hold.release({ used: 1 }), true);
      await context.expectBusy(context.clientA);
      await context.expectBusy(context.clientB);
    }

    assert.equal(await last?.release({ used: 1 }), true);
    const exclusive = await context.expectGrant(context.clientB);
    for (const client of [context.clientA, context.clientB]) await context.expectBusy(client, SHARED);
    await exclusive.release({ used: 1 });
    await context.expectGrant(context.clientA, SHARED);
  },

  'tokens increase across shared and exclusive holds': async (context) => {
    let next = 0n;
    for (const request of [{}, SHARED, {}, permits(2), SHARED, {}]) {
      const hold = await context.expectGrant(context.clientA, { turns: 5, ...request });
      assert.ok(hold.first >= next, 'a fencing token was reused or is lower than an earlier token');
      const used = Math.min(3, hold.count);
      next = tokenAfter(hold, used);
      await hold.release({ used });
    }
  },

  'returns the same hold when an owner retries a shared request': async (context) => {
    const request = { ...permits(2), owner: randomUUID() };
    const first = await context.expectGrant(context.clientA, request);
    const retried = await context.expectGrant(context.clientA, request);
    assert.equal(retried.first, first.first);
    await context.expectGrant(context.clientB, permits(2));
    await context.expectBusy(context.clientB, permits(2));
    assert.equal(await retried.release({ used: 1 }), true);
    await context.expectGrant(context.clientB, permits(2));
  },

  'a shared hold expires even if another shared hold is renewed': async (context) => {
    const { leaseMs } = context;
    const sentAt = performance.now();
    const dead = await context.expectGrant(context.clientA, { ...SHARED, leaseMs });
    const alive = await context.expectGrant(context.clientB, { ...SHARED, leaseMs });
    context.silence(context.clientA);
    if (alive.renew) assert.notEqual(await alive.renew(LONG_LEASE_MS), false);
    await alive.release({ used: 1 });
    const { at } = await context.pollUntilGranted(context.clientB);
    const end = dead.renew ? sentAt + leaseMs - ROUNDING_MS : dead.deadline;
    assert.ok(at >= end, 'the key was granted before a shared hold had expired');
  },

  'a renewed shared hold stays valid when another shared hold expires': async (context) => {
    const { leaseMs } = context;
    const alive = await context.expectGrant(context.clientB, { ...SHARED, leaseMs });
    if (alive.renew === undefined) return;
    assert.notEqual(await alive.renew(LONG_LEASE_MS), false);
    const dead = await context.expectGrant(context.clientA, { ...SHARED, leaseMs });
    await sleep(leaseMs + 2 * ROUNDING_MS);
    assert.equal(await dead.renew?.(LONG_LEASE_MS), false, 'an expired shared hold was renewed');
    assert.equal(await dead.release({ used: 1 }), false);
    await context.expectBusy(context.clientA);
    assert.equal(await alive.release({ used: 1 }), true);
    await context.expectGrant(context.clientA);
  },

  'grants no more permits than the limit': async (context) => {
    const clients = [context.clientA, context.clientB, context.clientA];
    const holds = await Promise.all(clients.map((client) => context.expectGrant(client, permits(3))));
    for (const client of clients) await context.expectBusy(client, permits(3));
    await context.expectBusy(context.clientB);

    for (const hold of holds) {
      assert.equal(await hold.release({ used: 1 }), true);
      await context.expectGrant(context.clientB, permits(3));
      await context.expectBusy(context.clientA, permits(3));
    }
  },

  'never has more holders than permits under heavy contention': async (context) => {
    let holding = 0;
    let maxHolders = 0;
    let granted = 0;
    const until = performance.now() + 300;

    const work = async (client: LockBackend): Promise<void> => {
      while (performance.now() < until || granted === 0) {
        const result = await context.acquire(client, permits(3));

        if (isBusy(result)) {
          await sleep(1);
          continue;
        }

        maxHolders = Math.max(maxHolders, ++holding);
        granted++;
        await sleep(1);
        holding--;
        await result.release({ used: 1 });
      }
    };

    await Promise.all(Array.from({ length: 12 }, (_, i) => work(i % 2 === 0 ? context.clientA : context.clientB)));
    assert.ok(maxHolders <= 3, `${String(maxHolders)} callers held one of 3 permits at the same time`);
  },

  'the smallest `permits` value among the current holders applies': async (context) => {
    const many = await context.expectGrant(context.clientA, permits(3));
    const few = await context.expectGrant(context.clientB, permits(2));
    await context.expectBusy(context.clientA, permits(3));
    await many.release({ used: 1 });
    const limited = await context.expectGrant(context.clientA, permits(3));
    assert.equal(limited.permits, 2, 'hold.permits does not report the effective limit of 2');
    await few.release({ used: 1 });
    const others = await Promise.all([1, 2].map(() => context.expectGrant(context.clientB, permits(3))));
    assert.deepEqual([others[1]?.permits, others.length], [undefined, 2]);
    await context.expectBusy(context.clientB, permits(3));
  },

  'a permit that is released with `keepMs` stays taken for that time': async (context) => {
    const hold = await context.expectGrant(context.clientA, permits(1));
    const released = performance.now();
    assert.equal(await hold.release({ used: 1, keepMs: 100 }), true);
    const next = await new Waiter(context, context.clientB, permits(1)).expectGrant(100);
    assert.ok(performance.now() >= released + 100 - ROUNDING_MS, 'the permit was granted before keepMs had elapsed');
    assert.equal(await next.release({ used: 1 }), true);
  },

  'abandon releases only the shared hold of the given owner': async (context) => {
    const owner = randomUUID();
    await context.expectGrant(context.clientA, { ...SHARED, owner });
    const other = await context.expectGrant(context.clientB, SHARED);
    await context.clientA.abandon(context.key, owner, SHARED);
    await context.expectBusy(context.clientA);
    assert.equal(await other.release({ used: 1 }), true);
    await context.expectGrant(context.clientA);
  },

  'a released permit goes to a waiter': async (context) => {
    const holds = await Promise.all(
      [context.clientA, context.clientB].map((client) => context.expectGrant(client, permits(2))),
    );
    const waiters = [context.clientB, context.clientA].map((client) => new Waiter(context, client, permits(2)));
    const early = await Promise.race([...waiters.map(({ result }) => result), sleep(50)]);
    assert.equal(early, undefined, 'a permit was granted although all permits were taken');
    await Promise.all(holds.map((hold) => hold.release({ used: 1 })));

    for (const next of await Promise.all(waiters.map((waiter) => waiter.expectGrant()))) {
      await next.release({ used: 1 });
    }
  },

  'later shared requests do not overtake an exclusive waiter': async (context) => {
    const first = await context.expectGrant(context.clientA, SHARED);
    assert.equal(await first.admits?.(), true, 'admits() did not return true although there is no waiter');
    await sleep(JOIN_WINDOW_MS);
    const writer = new Waiter(context, context.clientB, {});
    await waitForExclusiveWaiter(context, context.clientA);
    assert.equal(
      await first.admits?.(),
      false,
      'admits() did not return false although an exclusive request is waiting',
    );
    const readers = [context.clientA, context.clientB].map((client) => new Waiter(context, client, SHARED));
    assert.equal(await first.release({ used: 1 }), true);
    const exclusive = await writer.expectGrant();
    await context.expectBusy(context.clientA, SHARED);
    await exclusive.release({ used: 1 });
    await Promise.all(readers.map((reader) => reader.expectGrant()));
  },

  'a cancelled exclusive waiter no longer blocks shared requests': async (context) => {
    await context.expectGrant(context.clientA, SHARED);
    const writer = new Waiter(context, context.clientB, {});
    await waitForExclusiveWaiter(context, context.clientA);
    const reader = new Waiter(context, context.clientA, SHARED);
    writer.cancel();
    await writer.result;
    await reader.expectGrant(context.leaseMs);
  },
};

/** The rules for backends that support shared locks and permits (`shares`). */
export const sharedRules: Rules = Object.fromEntries(
  Object.entries(RULES).map(([rule, check]) => [
    rule,
    async (context: RuleContext) => {
      if (context.clientA.shares === true) await check(context);
    },
  ]),
);
