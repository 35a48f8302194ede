import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AcquireRequest, type Hold, isBusy } from '../../core/contract/backend.js';
import { LONG_LEASE_MS, type Rules, type RuleContext, expectSoon, tokenAfter } from './rule-context.js';

/** How long it may take until who waits has its place: a busy machine needs longer. */
const PATIENCE_MS = [20, 100, 500, 1_000];

const RULES: Rules = {
  'who waits is granted the key before who has just had it': async (scene) => {
    const { next, last } = await twoWait(scene);
    await next.release({ used: 1 });
    const again = await scene.expectGrant(scene.clientA, { owner: last });
    assert.ok(again.first >= tokenAfter(next, 1));
    assert.equal(await again.release({ used: 1 }), true);
    await scene.expectGrant(scene.clientB);
  },

  'abandon takes back a place, and what was granted to it': async (scene) => {
    const { next, last } = await twoWait(scene);
    await scene.clientA.abandon(scene.key, last);
    await next.release({ used: 1 });
    const { next: passedOn, last: granted } = await twoWait(scene);
    await passedOn.release({ used: 1 });
    await scene.clientA.abandon(scene.key, granted);
    await scene.expectGrant(scene.clientB);
  },

  'who waits in a place is granted a lease that can be renewed to its full length': async (scene) => {
    const { next } = await twoWait(scene);
    if (next.renew === undefined) return;
    assert.notEqual(await next.renew(LONG_LEASE_MS), false);
    const { remainingMs } = await scene.expectBusy(scene.clientA);
    if (remainingMs !== undefined) assert.ok(remainingMs > LONG_LEASE_MS / 2);
  },
};

/** The rules of places in a queue, for the stores that keep them although core does the waiting. */
export const queueEntryRules: Rules = Object.fromEntries(
  Object.entries(RULES).map(([rule, check]) => [
    rule,
    async (scene: RuleContext) => {
      if (scene.clientA.keepsPlaces?.(LONG_LEASE_MS) === true) await check(scene);
    },
  ]),
);

/** @returns the hold of one who has waited, and the owner who has the place behind it */
async function twoWait(scene: RuleContext): Promise<{ readonly next: Hold; readonly last: string }> {
  for (const ms of PATIENCE_MS) {
    const patience = new AbortController();
    const signal = AbortSignal.any([scene.endSignal, patience.signal]);
    const request: AcquireRequest = {
      ...{ key: scene.key, owner: randomUUID(), leaseMs: LONG_LEASE_MS, turns: 1, mode: 'exclusive', mayWait: true },
      joinsQueue: true,
      signal,
    };
    const hold = await scene.expectGrant(scene.clientA);
    assert.ok(isBusy(await scene.clientB.acquire(request)), 'the backend granted a key that is held');
    const woken = scene.clientB.freed?.(scene.key, signal, performance.now(), request) ?? Promise.resolve();
    await sleep(ms);
    const last = randomUUID();
    await hold.release({ used: 1, again: last });
    const answer = await scene.acquire(scene.clientA, { owner: last });
    if (isBusy(answer)) {
      await expectSoon('waking who waits', woken);
      const next = await scene.clientB.acquire(request);
      if (isBusy(next)) assert.fail('the store answers busy to who is next');
      return { next, last };
    }
    // It came too late. It may have a place by now, behind the present holder.
    patience.abort();
    await expectSoon('the end of its signal', woken);
    await scene.clientB.abandon(scene.key, request.owner);
    await answer.release({ used: 1 });
  }
  assert.fail('who waits gets no place');
}
