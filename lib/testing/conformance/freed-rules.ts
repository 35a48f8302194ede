import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LockBackend } from '../../core/contract/backend.js';
import { type Rules, type RuleContext } from './rule-context.js';

/** The rules for backends that implement `freed`, the wake-up notification. */
export const freedRules: Rules = {
  'a release wakes the waiters of every client': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    const woken = [context.clientA, context.clientB, context.clientB].map((client) => waitUntilFreed(context, client));
    await sleep(50);
    await hold.release({ used: 1 });
    await context.expectSoon('a wake-up of every waiter', Promise.all(woken));
  },

  'a release immediately after the call to `freed` wakes the waiter': async (context) => {
    for (let round = 0; round < 20; round++) {
      const hold = await context.expectGrant(context.clientA);
      const woken = waitUntilFreed(context, context.clientB);
      await hold.release({ used: 1 });
      await context.expectSoon('a wake-up after the release', woken);
    }
  },

  'a release with `keepMs` wakes the waiter, and so does a later release': async (context) => {
    const first = await context.expectGrant(context.clientA);
    const woken = waitUntilFreed(context, context.clientB);
    await first.release({ used: 1, keepMs: 30 });
    await context.expectSoon('a wake-up after the release', woken);
    const { hold } = await context.pollUntilGranted(context.clientA);
    const wokenAgain = waitUntilFreed(context, context.clientB);
    await hold.release({ used: 1 });
    await context.expectSoon('a wake-up after the second release', wokenAgain);
  },

  'resolves immediately if the key is already free': async (context) => {
    await context.expectSoon('a wake-up for an unused key', waitUntilFreed(context, context.clientB));
    const hold = await context.expectGrant(context.clientA);
    await hold.release({ used: 1 });
    await context.expectSoon('a wake-up for a released key', waitUntilFreed(context, context.clientB));
  },

  'does not keep waking a waiter while the key is held': async (context) => {
    await context.expectGrant(context.clientA);
    const cancellation = AbortSignal.timeout(200);
    let woken = 0;
    for (; woken < 20 && !cancellation.aborted && context.clientB.freed !== undefined; woken++) {
      await context.expectSoon(
        'freed() to settle after its signal aborted',
        ignoreRejection(waitUntilFreed(context, context.clientB, cancellation)),
      );
    }

    assert.ok(woken < 20, `freed() resolved ${String(woken)} times within 200 ms although the key was held`);
  },

  'settles when its signal aborts, and removes its abort listener': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    const cancellation = new AbortController();
    const waits = [context.clientB, context.clientB].map((client) =>
      ignoreRejection(waitUntilFreed(context, client, cancellation.signal)),
    );
    await sleep(20);
    cancellation.abort();
    await context.expectSoon('freed() to settle after its signal aborted', Promise.all(waits));
    assert.equal(getEventListeners(cancellation.signal, 'abort').length, 0);
    await context.expectSoon(
      'freed() to settle with an already aborted signal',
      ignoreRejection(waitUntilFreed(context, context.clientB, cancellation.signal)),
    );
    await hold.release({ used: 1 });
    if (context.fixture.residue !== undefined) assert.equal(await context.fixture.residue(), 0);
  },

  'removes its abort listener after a wake-up': async (context) => {
    const { signal } = new AbortController();
    const hold = await context.expectGrant(context.clientA);
    const woken = waitUntilFreed(context, context.clientB, signal);
    await hold.release({ used: 1 });
    await context.expectSoon('a wake-up after the release', woken);
    await context.expectSoon('a wake-up for a free key', waitUntilFreed(context, context.clientB, signal));
    assert.equal(getEventListeners(signal, 'abort').length, 0);
  },
};

function waitUntilFreed(
  context: RuleContext,
  client: LockBackend,
  signal = new AbortController().signal,
): Promise<void> {
  return client.freed?.(context.key, signal) ?? Promise.resolve();
}

/** An aborted wait may either resolve or reject. */
function ignoreRejection(promise: Promise<void>): Promise<void> {
  return promise.catch(() => undefined);
}
