import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { getEventListeners } from 'node:events';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { isBusy, type LockBackend } from '../../core/contract/backend.js';
import { ROUNDING_MS, type Rules, type RuleContext, tokenAfter } from './rule-context.js';

/** The rules for `acquire()`: when a backend grants a key, and when it returns busy. */
export const grantRules: Rules = {
  'grants a free key': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    assert.ok(hold.first > 0n);
    assert.equal(await hold.release({ used: 1 }), true);
  },

  'returns busy to every other owner while the key is held': async (context) => {
    await context.expectGrant(context.clientA);
    await context.expectBusy(context.clientB);
    await context.expectBusy(context.clientA);
  },

  'reports an accurate `remainingMs`, if it reports one': async (context) => {
    const acquireSentAt = performance.now();
    await context.expectGrant(context.clientA, { leaseMs: context.leaseMs });
    const probeSentAt = performance.now();
    const { remainingMs } = await context.expectBusy(context.clientB);
    if (remainingMs === undefined) return;
    const probeRepliedAt = performance.now();
    assert.ok(
      remainingMs <= context.leaseMs + ROUNDING_MS,
      `remainingMs is ${String(remainingMs)}, which is longer than the lease`,
    );
    assert.ok(
      remainingMs >= context.leaseMs - (probeRepliedAt - acquireSentAt) - ROUNDING_MS,
      `remainingMs is ${String(remainingMs)}, which is less than the time left on the lease`,
    );
    const { at } = await context.pollUntilGranted(context.clientB);
    assert.ok(
      at >= probeSentAt + remainingMs - ROUNDING_MS,
      'the key was granted before the reported remainingMs had elapsed',
    );
  },

  'returns busy or queues the request for a held key, according to `waits`': async (context) => {
    const holder = await context.expectGrant(context.clientA);
    const cancellation = new AbortController();
    const first = context.acquire(context.clientB, { mayWait: true, signal: cancellation.signal });

    if (context.clientB.waits) {
      const early = await Promise.race([first, sleep(50)]);
      assert.equal(early, undefined, 'acquire() returned without waiting although `waits` is true');
      cancellation.abort();
    }

    assert.ok(isBusy(await context.expectSoon('acquire() to return', first)));
    if (!context.clientB.waits) return;
    const queued = context.acquire(context.clientB, { mayWait: true });
    await holder.release({ used: 1 });
    assert.ok(!isBusy(await context.expectSoon('the grant to a queued request', queued)));
  },

  'makes one attempt even if the signal is already aborted': async (context) => {
    const signal = AbortSignal.abort();
    await context.expectGrant(context.clientA, { mayWait: true, signal });
    await context.expectBusy(context.clientB, { mayWait: true, signal });
  },

  'leaves no abort listener on the request signal': async (context) => {
    const { signal } = new AbortController();
    await context.expectGrant(context.clientA, { mayWait: true, signal });
    if (!context.clientB.waits) await context.expectBusy(context.clientB, { signal });
    assert.equal(getEventListeners(signal, 'abort').length, 0);
  },

  'returns the same tokens when an owner retries its request': async (context) => {
    const request = { owner: randomUUID(), turns: Math.min(8, context.clientA.maxTurns) };
    const first = await context.expectGrant(context.clientA, request);
    const retried = await context.expectGrant(context.clientA, request);
    assert.deepEqual([retried.first, retried.count], [first.first, first.count]);
    await context.expectBusy(context.clientB);
    assert.equal(await retried.release({ used: 1 }), true);
    await context.expectGrant(context.clientB);
  },

  'returns the same tokens for concurrent requests of one owner': async (context) => {
    const request = { owner: randomUUID() };
    const holds = await Promise.all([1, 2, 3, 4].map(() => context.expectGrant(context.clientA, request)));
    assert.equal(new Set(holds.map((hold) => hold.first)).size, 1);
  },

  'grants exactly one of many concurrent requests': async (context) => {
    const clients = Array.from({ length: 20 }, (_, i) => (i % 2 === 0 ? context.clientA : context.clientB));
    const results = await Promise.all(clients.map((client) => context.acquire(client)));
    assert.equal(results.filter((result) => !isBusy(result)).length, 1);
  },

  'never has two holders under heavy contention': async (context) => {
    const history = { holders: 0, grants: 0, next: 0n };
    const workers = Array.from({ length: 8 }, (_, i) =>
      contend(context, i % 2 === 0 ? context.clientA : context.clientB, history),
    );
    await Promise.all(workers);
    assert.ok(history.grants > 0, 'none of the contending requests was granted');
  },
};

async function contend(
  context: RuleContext,
  client: LockBackend,
  history: { holders: number; grants: number; next: bigint },
): Promise<void> {
  const turns = Math.min(4, client.maxTurns);

  for (let attempt = 0; attempt < 40; attempt++) {
    const hold = await context.acquire(client, { turns });

    if (!isBusy(hold)) {
      const used = 1 + Math.floor(Math.random() * hold.count);
      assert.equal(++history.holders, 1, 'two callers held the key at the same time');
      assert.ok(hold.first >= history.next, 'a fencing token was reused or is lower than an earlier token');
      history.grants++;
      history.next = tokenAfter(hold, used);
      await sleep(Math.random() * 2);
      // The hold ends when the release is sent, because the next grant may arrive before the reply to the release.
      history.holders--;
      await hold.release({ used });
    }

    await setImmediate();
  }
}
