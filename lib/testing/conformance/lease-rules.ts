import assert from 'node:assert/strict';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { blockEventLoop, ROUNDING_MS, type Rules, expectSoon } from './rule-context.js';

/** Much longer than a round trip, shorter than half a lease. */
const LATE_MS = 60;

export const leaseRules: Rules = {
  'an expired key is free for others, and lost for its holder': async (scene) => {
    const lost = await scene.createExpiredHold(scene.clientA);
    const next = await scene.expectGrant(scene.clientB);
    if (lost.renew !== undefined) assert.equal(await lost.renew(scene.leaseMs), false);
    assert.equal(await lost.release({ used: 1 }), false);
    await scene.expectBusy(scene.clientA);
    assert.equal(await next.release({ used: 1 }), true);
  },

  'an expired hold is not renewed, though nobody took the key': async (scene) => {
    const lost = await scene.createExpiredHold(scene.clientA);
    if (lost.renew === undefined) return;
    assert.equal(await lost.renew(scene.leaseMs), false);
    await scene.expectGrant(scene.clientB);
  },

  'an expired hold is not released, though nobody took the key': async (scene) => {
    const lost = await scene.createExpiredHold(scene.clientA);
    assert.equal(await lost.release({ used: 1, keepMs: 10_000 }), false);
    await scene.expectGrant(scene.clientB);
  },

  'the deadline leaves more than half the lease': async (scene) => {
    const sent = performance.now();
    const hold = await scene.expectGrant(scene.clientA, { leaseMs: scene.leaseMs });
    // A session has a length of its own.
    const lengthMs = hold.renew ? scene.leaseMs : (hold.grantedMs ?? scene.leaseMs);
    assert.ok(hold.deadline > sent + lengthMs / 2);
  },

  'the deadline comes before the end at the store, also when the answer is late': async (scene) => {
    await scene.clientA.ping();
    const asked = scene.expectGrant(scene.clientA, { leaseMs: scene.leaseMs });
    await setImmediate();
    blockEventLoop(LATE_MS);
    const { deadline } = await asked;
    scene.silence(scene.clientA);
    const { at } = await scene.pollUntilGranted(scene.clientB);
    assert.ok(deadline < at, `${(deadline - at).toFixed(1)} ms too late`);
  },

  'the deadline of a repeated request comes before the end at the store': async (scene) => {
    const wish = { owner: `suite-${scene.key}`, leaseMs: scene.leaseMs };
    await scene.expectGrant(scene.clientA, wish);
    await sleep(scene.leaseMs / 3);
    const { deadline } = await scene.expectGrant(scene.clientA, wish);
    scene.silence(scene.clientA);
    const { at } = await scene.pollUntilGranted(scene.clientB);
    assert.ok(deadline < at, `${(deadline - at).toFixed(1)} ms too late`);
  },

  'a renewal moves the end at the store and tells the new deadline': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA, { leaseMs: scene.leaseMs });
    const answered = performance.now();
    const { deadline } = hold;
    if (hold.renew === undefined) return;
    const asked = hold.renew(5 * scene.leaseMs);
    await setImmediate();
    blockEventLoop(LATE_MS);
    const renewed = await asked;
    assert.ok(renewed !== false && renewed > deadline);
    await sleep(answered + scene.leaseMs + 2 * ROUNDING_MS - performance.now());
    await scene.expectBusy(scene.clientB);
    const { at } = await scene.pollUntilGranted(scene.clientB, 5 * scene.leaseMs);
    assert.ok(renewed < at, `${(renewed - at).toFixed(1)} ms too late`);
  },

  'renewals keep the key as long as they come': async (scene) => {
    // Long enough that a machine which stands still for a moment does not end it.
    const leaseMs = 5 * scene.leaseMs;
    const hold = await scene.expectGrant(scene.clientA, { leaseMs });
    if (hold.renew === undefined) return;
    for (let renewal = 0; renewal < 6; renewal++) {
      await sleep(scene.leaseMs);
      assert.notEqual(await expectSoon('a renewal', hold.renew(leaseMs)), false);
      await scene.expectBusy(scene.clientB);
    }
    assert.equal(await hold.release({ used: 1 }), true);
  },

  'a released hold is not renewed': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    await hold.release({ used: 1 });
    if (hold.renew !== undefined) assert.equal(await hold.renew(60_000), false);
    const next = await scene.expectGrant(scene.clientB);
    if (hold.renew !== undefined) assert.equal(await hold.renew(60_000), false);
    assert.equal(await next.release({ used: 1 }), true);
  },
};
