import assert from 'node:assert/strict';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { ROUNDING_MS, type Rules } from './rule-context.js';

/** How long a reply is left unread: much longer than a round trip, but shorter than half a lease. */
const REPLY_DELAY_MS = 60;

/**
 * The rules for expiry and renewal. A hold's `deadline` is the time until which its holder may rely on it, so it must
 * come before the expiry in the backend.
 */
export const leaseRules: Rules = {
  'an expired key is free for others, and its former holder cannot renew or release it': async (context) => {
    const lost = await context.createExpiredHold(context.clientA);
    const next = await context.expectGrant(context.clientB);
    if (lost.renew !== undefined) assert.equal(await lost.renew(context.leaseMs), false);
    assert.equal(await lost.release({ used: 1 }), false);
    await context.expectBusy(context.clientA);
    assert.equal(await next.release({ used: 1 }), true);
  },

  'an expired hold cannot be renewed, even if the key is still free': async (context) => {
    const lost = await context.createExpiredHold(context.clientA);
    if (lost.renew === undefined) return;
    assert.equal(await lost.renew(context.leaseMs), false);
    await context.expectGrant(context.clientB);
  },

  'an expired hold cannot be released, even if the key is still free': async (context) => {
    const lost = await context.createExpiredHold(context.clientA);
    assert.equal(await lost.release({ used: 1, keepMs: 10_000 }), false);
    await context.expectGrant(context.clientB);
  },

  'the deadline of a new hold is more than half a lease away': async (context) => {
    const sentAt = performance.now();
    const hold = await context.expectGrant(context.clientA, { leaseMs: context.leaseMs });
    // A session-based backend grants the length of its session, not the requested lease.
    const lengthMs = hold.renew ? context.leaseMs : (hold.grantedMs ?? context.leaseMs);
    assert.ok(hold.deadline > sentAt + lengthMs / 2);
  },

  'the deadline is before the expiry in the backend, even if the reply is late': async (context) => {
    await context.clientA.ping();
    const pending = context.expectGrant(context.clientA, { leaseMs: context.leaseMs });
    await setImmediate();
    context.delays.blockEventLoop(REPLY_DELAY_MS);
    const { deadline } = await pending;
    context.silence(context.clientA);
    const { at } = await context.pollUntilGranted(context.clientB);
    assert.ok(deadline < at, `the deadline is ${(deadline - at).toFixed(1)} ms after the next grant`);
  },

  'the deadline of a retried request is before the expiry in the backend': async (context) => {
    const request = { owner: `suite-${context.key}`, leaseMs: context.leaseMs };
    await context.expectGrant(context.clientA, request);
    await sleep(context.leaseMs / 3);
    const { deadline } = await context.expectGrant(context.clientA, request);
    context.silence(context.clientA);
    const { at } = await context.pollUntilGranted(context.clientB);
    assert.ok(deadline < at, `the deadline is ${(deadline - at).toFixed(1)} ms after the next grant`);
  },

  'a renewal extends the lease in the backend and returns the new deadline': async (context) => {
    const hold = await context.expectGrant(context.clientA, { leaseMs: context.leaseMs });
    const grantedAt = performance.now();
    const { deadline } = hold;
    if (hold.renew === undefined) return;
    const pending = hold.renew(5 * context.leaseMs);
    await setImmediate();
    context.delays.blockEventLoop(REPLY_DELAY_MS);
    const renewed = await pending;
    assert.ok(renewed !== false && renewed > deadline);
    await sleep(Math.max(0, grantedAt + context.leaseMs + 2 * ROUNDING_MS - performance.now()));
    await context.expectBusy(context.clientB);
    const { at } = await context.pollUntilGranted(context.clientB, 5 * context.leaseMs);
    assert.ok(renewed < at, `the renewed deadline is ${(renewed - at).toFixed(1)} ms after the next grant`);
  },

  'regular renewals keep the key held beyond the original lease': async (context) => {
    // Long enough to survive a brief pause of the machine.
    const leaseMs = 5 * context.leaseMs;
    const hold = await context.expectGrant(context.clientA, { leaseMs });
    if (hold.renew === undefined) return;

    for (let renewal = 0; renewal < 6; renewal++) {
      await sleep(context.leaseMs);
      assert.notEqual(await context.expectSoon('a renewal', hold.renew(leaseMs)), false);
      await context.expectBusy(context.clientB);
    }

    assert.equal(await hold.release({ used: 1 }), true);
  },

  'a released hold cannot be renewed': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    await hold.release({ used: 1 });
    if (hold.renew !== undefined) assert.equal(await hold.renew(60_000), false);
    const next = await context.expectGrant(context.clientB);
    if (hold.renew !== undefined) assert.equal(await hold.renew(60_000), false);
    assert.equal(await next.release({ used: 1 }), true);
  },
};
