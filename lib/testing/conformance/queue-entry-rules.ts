import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AcquireRequest, type Hold, isBusy } from '../../core/contract/backend.js';
import { LONG_LEASE_MS, type Rules, type RuleContext, tokenAfter } from './rule-context.js';

/** How long each attempt gives a waiter to join the queue. Later attempts wait longer, for busy machines. */
const JOIN_DELAYS_MS = [20, 100, 500, 1_000];

const RULES: Rules = {
  'a waiter gets the key before the previous holder gets it again': async (context) => {
    const { next, last } = await setUpHandoff(context);
    await next.release({ used: 1 });
    const again = await context.expectGrant(context.clientA, { owner: last });
    assert.ok(again.first >= tokenAfter(next, 1));
    assert.equal(await again.release({ used: 1 }), true);
    await context.expectGrant(context.clientB);
  },

  'abandon removes a queue entry, and releases a key that was handed off to it': async (context) => {
    const { next, last } = await setUpHandoff(context);
    await context.clientA.abandon(context.key, last);
    await next.release({ used: 1 });
    const { next: handedOff, last: grantedOwner } = await setUpHandoff(context);
    await handedOff.release({ used: 1 });
    await context.clientA.abandon(context.key, grantedOwner);
    await context.expectGrant(context.clientB);
  },

  'a hold from a handoff can be renewed to the full lease': async (context) => {
    const { next } = await setUpHandoff(context);
    if (next.renew === undefined) return;
    assert.notEqual(await next.renew(LONG_LEASE_MS), false);
    const { remainingMs } = await context.expectBusy(context.clientA);
    if (remainingMs !== undefined) assert.ok(remainingMs > LONG_LEASE_MS / 2);
  },
};

/** The rules for backends that keep queue entries (`keepsPlaces`) while the library's acquire loop does the waiting. */
export const queueEntryRules: Rules = Object.fromEntries(
  Object.entries(RULES).map(([rule, check]) => [
    rule,
    async (context: RuleContext) => {
      if (context.clientA.keepsPlaces?.(LONG_LEASE_MS) === true) await check(context);
    },
  ]),
);

/**
 * Sets up a handoff: client B waits for the key, then client A releases it and rejoins the queue.
 *
 * @returns `next`, the hold that client B receives, and `last`, the owner that client A has queued behind it
 */
async function setUpHandoff(context: RuleContext): Promise<{ readonly next: Hold; readonly last: string }> {
  for (const delayMs of JOIN_DELAYS_MS) {
    const cancellation = new AbortController();
    const signal = AbortSignal.any([context.endSignal, cancellation.signal]);
    const request: AcquireRequest = {
      ...{ key: context.key, owner: randomUUID(), leaseMs: LONG_LEASE_MS, turns: 1, mode: 'exclusive', mayWait: true },
      joinsQueue: true,
      signal,
    };
    const hold = await context.expectGrant(context.clientA);
    assert.ok(isBusy(await context.acquire(context.clientB, request)), 'the backend granted a key that is held');
    const woken = context.clientB.freed?.(context.key, signal, performance.now(), request) ?? Promise.resolve();
    await sleep(delayMs);
    const last = randomUUID();
    await hold.release({ used: 1, again: last });
    const result = await context.acquire(context.clientA, { owner: last });

    if (isBusy(result)) {
      await context.expectSoon('a wake-up of the waiter', woken);
      const next = await context.acquire(context.clientB, request);
      if (isBusy(next)) assert.fail('the backend returned busy to the first waiter in the queue');
      return { next, last };
    }

    // The waiter was not yet in the queue at the release. It may have joined since, so remove its entry before the next
    // attempt.
    cancellation.abort();
    await context.expectSoon('freed() to settle after its signal aborted', woken);
    await context.clientB.abandon(context.key, request.owner);
    await result.release({ used: 1 });
  }

  assert.fail('the previous holder always got the key back, so the waiter never received a queue entry');
}
