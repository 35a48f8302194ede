import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ROUNDING_MS, type Rules } from './rule-context.js';

/**
 * The rules for `release()`, and for `abandon()`, which frees a key by its owner ID without a hold. `keepMs` keeps the
 * key locked for that long after the release.
 */
export const releaseRules: Rules = {
  'a release frees the key immediately': async (context) => {
    for (const [from, to] of [
      [context.clientA, context.clientB],
      [context.clientB, context.clientB],
    ] as const) {
      const hold = await context.expectGrant(from);
      assert.equal(await hold.release({ used: 1 }), true);
      const next = await context.expectGrant(to);
      assert.equal(await next.release({ used: 1, keepMs: 0 }), true);
    }
  },

  'a second release changes nothing': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    await hold.release({ used: 1 });
    await hold.release({ used: 1 });
    const next = await context.expectGrant(context.clientB);
    assert.equal(await hold.release({ used: 1 }), false);
    assert.equal(await hold.release({ used: 1, keepMs: 60_000 }), false);
    await context.expectBusy(context.clientA);
    assert.equal(await next.release({ used: 1 }), true);
    await context.expectGrant(context.clientA);
  },

  'an owner can acquire the key again after releasing it': async (context) => {
    const owner = randomUUID();
    const first = await context.expectGrant(context.clientA, { owner });
    await first.release({ used: 1 });
    const second = await context.expectGrant(context.clientA, { owner });
    assert.ok(second.first > first.first);
    assert.equal(await second.release({ used: 1 }), true);
  },

  '`keepMs` blocks the key for every owner, then frees it': async (context) => {
    const owner = randomUUID();
    const hold = await context.expectGrant(context.clientA, { owner });
    const sentAt = performance.now();
    assert.equal(await hold.release({ used: 1, keepMs: context.leaseMs }), true);
    const { remainingMs } = await context.expectBusy(context.clientB);
    if (remainingMs !== undefined) assert.ok(remainingMs <= context.leaseMs + ROUNDING_MS);
    await context.expectBusy(context.clientA);
    await context.expectBusy(context.clientA, { owner });
    const { at } = await context.pollUntilGranted(context.clientB);
    assert.ok(at >= sentAt + context.leaseMs - ROUNDING_MS, 'the key was granted before keepMs had elapsed');
  },

  '`keepMs` may be longer than the lease': async (context) => {
    const hold = await context.expectGrant(context.clientA, { leaseMs: context.leaseMs });
    const sentAt = performance.now();
    assert.equal(await hold.release({ used: 1, keepMs: 2 * context.leaseMs }), true);
    const { at } = await context.pollUntilGranted(context.clientB, 2 * context.leaseMs);
    assert.ok(at >= sentAt + 2 * context.leaseMs - ROUNDING_MS, 'the key was granted before keepMs had elapsed');
  },

  'a key that is blocked by `keepMs` cannot be renewed, released or abandoned': async (context) => {
    const owner = randomUUID();
    const hold = await context.expectGrant(context.clientA, { owner });
    await hold.release({ used: 1, keepMs: 60_000 });
    if (hold.renew !== undefined) assert.equal(await hold.renew(context.leaseMs), false);
    await hold.release({ used: 1 });
    await context.clientA.abandon(context.key, owner);
    await context.expectBusy(context.clientB);
  },

  'abandon releases the hold of the given owner': async (context) => {
    const owner = randomUUID();
    const hold = await context.expectGrant(context.clientA, { owner });
    await context.clientA.abandon(context.key, owner);
    await context.expectGrant(context.clientB);
    if (hold.renew !== undefined) assert.equal(await hold.renew(context.leaseMs), false);
    assert.equal(await hold.release({ used: 1 }), false);
    await context.expectBusy(context.clientA);
  },

  'abandon succeeds if the owner holds nothing': async (context) => {
    const owner = randomUUID();
    await context.clientA.abandon(context.key, owner);
    const hold = await context.expectGrant(context.clientA, { owner });
    await hold.release({ used: 1 });
    await context.clientA.abandon(context.key, owner);
    await context.expectGrant(context.clientB);
  },

  'abandon does not affect other owners': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    await context.clientA.abandon(context.key, randomUUID());
    await context.clientB.abandon(context.key, randomUUID());
    await context.expectBusy(context.clientB);
    assert.equal(await hold.release({ used: 1 }), true);
  },
};
