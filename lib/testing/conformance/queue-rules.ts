import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AcquireRequest, type Busy, type Hold, isBusy, type LockBackend } from '../../core/contract/backend.js';
import { LONG_LEASE_MS, type Rules, type RuleContext, tokenAfter } from './rule-context.js';

const RULES: Rules = {
  'a release grants the key to a waiter': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    const waiting = await enqueue(context, context.clientB);
    await hold.release({ used: 1 });
    const next = await expectWaiterGrant(context, waiting);
    assert.ok(next.first >= tokenAfter(hold, 1));
    await context.expectBusy(context.clientA);
    assert.equal(await next.release({ used: 1 }), true);
  },

  'calls `onQueued` once, when the request has entered the queue': async (context) => {
    const events = new EventEmitter();
    let calls = 0;
    events.on('queued', () => calls++);
    const onQueued = (): void => void events.emit('queued');
    const hold = await context.expectGrant(context.clientA, { mayWait: true, onQueued });
    assert.equal(calls, 0, 'onQueued was called although the key was free');
    const joined = once(events, 'queued');
    const waiting = startAcquire(context, context.clientB, { leaseMs: 5 * context.leaseMs, onQueued });
    await context.expectSoon('a call to onQueued', joined);
    const behind = await enqueue(context, context.clientA);
    // Long enough for the backend to check the key again, which must not call `onQueued` a second time.
    await sleep(2 * context.leaseMs);
    await hold.release({ used: 1 });
    const next = await expectWaiterGrant(context, waiting);
    assert.equal(calls, 1, `onQueued was called ${String(calls)} times instead of once`);
    await next.release({ used: 1 });
    await expectWaiterGrant(context, behind);
  },

  'grants the key in request order across all clients': async (context) => {
    const order: number[] = [];
    const hold = await context.expectGrant(context.clientA);
    const waiting: Promise<void>[] = [];

    for (let i = 0; i < 6; i++) {
      const pending = await enqueue(context, i % 3 === 0 ? context.clientA : context.clientB);

      const turn = async (): Promise<void> => {
        const mine = await expectWaiterGrant(context, pending);
        order.push(i);
        await mine.release({ used: 1 });
      };

      waiting.push(turn());
    }

    await hold.release({ used: 1 });
    await context.expectSoon('every waiter to get the key', Promise.all(waiting));
    assert.deepEqual(order, [0, 1, 2, 3, 4, 5]);
  },

  'a holder that releases and acquires again queues behind existing waiters': async (context) => {
    let hold = await context.expectGrant(context.clientA);
    for (let round = 0; round < 10; round++) {
      const [mine, theirs] = round % 2 === 0 ? [context.clientA, context.clientB] : [context.clientB, context.clientA];
      const waiting = await enqueue(context, theirs);
      const released = hold.release({ used: 1 });
      const again = startAcquire(context, mine);
      await released;
      hold = await expectWaiterGrant(context, waiting);
      await cancel(context, again);
    }

    await hold.release({ used: 1 });
  },

  'a cancelled waiter is skipped, and its successor still waits for the release': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    const cancelled = await enqueue(context, context.clientB);
    const successor = await enqueue(context, context.clientB);
    await cancel(context, cancelled);
    const early = await Promise.race([successor.result, sleep(50)]);
    assert.equal(early, undefined, 'a waiter got a held key when its predecessor was cancelled');
    await hold.release({ used: 1 });
    await expectWaiterGrant(context, successor);
  },

  'the next waiter gets the key when a grant races with a cancellation': async (context) => {
    for (let round = 0; round < 20; round++) {
      const hold = await context.expectGrant(context.clientA);
      const cancelled = await enqueue(context, context.clientB);
      const successor = await enqueue(context, context.clientA);
      const released = hold.release({ used: 1 });
      cancelled.stop();
      const result = await context.expectSoon('acquire() to return', cancelled.result);
      if (!isBusy(result)) await result.release({ used: 0 });
      await released;
      const next = await expectWaiterGrant(context, successor);
      await next.release({ used: 1 });
    }
  },

  'abandon removes a waiter from the queue': async (context) => {
    const owner = randomUUID();
    const hold = await context.expectGrant(context.clientA);
    const abandoned = await enqueue(context, context.clientB, { owner });
    const successor = await enqueue(context, context.clientB);
    await context.clientA.abandon(context.key, owner);
    await hold.release({ used: 1 });
    await expectWaiterGrant(context, successor);
    abandoned.stop();
    await abandoned.result.catch(() => undefined);
  },

  'a waiter gets the key when the lease expires, and not earlier': async (context) => {
    const sentAt = performance.now();
    const hold = await context.expectGrant(context.clientA, { leaseMs: context.leaseMs });
    const waiting = await enqueue(context, context.clientB);
    context.silence(context.clientA);
    const next = await expectWaiterGrant(context, waiting, context.leaseMs);
    // A session-based backend has its own timeout, so compare with the hold's deadline there.
    const end = hold.renew ? sentAt + context.leaseMs - 5 : hold.deadline;
    assert.ok(performance.now() >= end, 'the key was granted before the previous lease had expired');
    assert.equal(await next.release({ used: 1 }), true);
  },

  'a waiter gets the key when `keepMs` has elapsed, and not earlier': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    const waiting = await enqueue(context, context.clientB);
    const released = performance.now();
    await hold.release({ used: 1, keepMs: 100 });
    await expectWaiterGrant(context, waiting);
    assert.ok(performance.now() >= released + 100 - 5, 'the key was granted before keepMs had elapsed');
  },

  'the deadline of a grant after waiting is before the expiry in the backend': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    const waiting = await enqueue(context, context.clientB, { leaseMs: context.leaseMs });
    await sleep(context.leaseMs / 2);
    await hold.release({ used: 1 });
    const { deadline } = await expectWaiterGrant(context, waiting);
    context.silence(context.clientB);
    const { at } = await context.pollUntilGranted(context.clientA);
    assert.ok(deadline < at, `the deadline is ${(deadline - at).toFixed(1)} ms after the next grant`);
  },

  'a grant after waiting can be renewed to a longer lease': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    const waiting = await enqueue(context, context.clientB, { leaseMs: context.leaseMs });
    await hold.release({ used: 1 });
    const next = await expectWaiterGrant(context, waiting);
    if (next.renew === undefined) return;
    assert.notEqual(await next.renew(LONG_LEASE_MS), false);
    await sleep(2 * context.leaseMs);
    await context.expectBusy(context.clientA);
  },

  'a waiter stays in the queue for longer than its own lease': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    const waiting = await enqueue(context, context.clientB, { leaseMs: context.leaseMs });
    await sleep(3 * context.leaseMs);
    await hold.release({ used: 1 });
    await expectWaiterGrant(context, waiting);
  },
};

/** The rules for backends whose `acquire` waits in the backend's own queue (`waits`). */
export const queueRules: Rules = Object.fromEntries(
  Object.entries(RULES).map(([rule, check]) => [
    rule,
    async (context: RuleContext) => {
      if (context.clientA.waits) await check(context);
    },
  ]),
);

interface PendingAcquire {
  readonly result: Promise<Hold | Busy>;
  stop(): void;
}

function startAcquire(
  context: RuleContext,
  client: LockBackend,
  overrides: Partial<AcquireRequest> = {},
): PendingAcquire {
  const cancellation = new AbortController();
  const result = context.acquire(client, { mayWait: true, signal: cancellation.signal, ...overrides });
  // Avoid an unhandled rejection. The error surfaces where the promise is awaited.
  result.catch(() => undefined);
  return {
    result,
    stop: () => {
      cancellation.abort();
    },
  };
}

/** Requests a key that is held, and resolves when the request has entered the queue behind all earlier requests. */
async function enqueue(
  context: RuleContext,
  client: LockBackend,
  overrides?: Partial<AcquireRequest>,
): Promise<PendingAcquire> {
  const { promise: joined, resolve: onQueued } = Promise.withResolvers<void>();
  const pending = startAcquire(context, client, { onQueued, ...overrides });
  await context.expectSoon('a call to onQueued', Promise.race([joined, pending.result]));
  return pending;
}

async function expectWaiterGrant(context: RuleContext, { result }: PendingAcquire, extraMs = 0): Promise<Hold> {
  if (extraMs > 0) await Promise.race([result, sleep(extraMs)]);
  const hold = await context.expectSoon('the grant to a waiter', result);
  if (isBusy(hold)) assert.fail('the backend returned busy to a waiter instead of granting the key');
  return hold;
}

async function cancel(context: RuleContext, pending: PendingAcquire): Promise<void> {
  pending.stop();
  assert.ok(isBusy(await context.expectSoon('acquire() to return after its signal aborted', pending.result)));
}
