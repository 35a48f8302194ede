import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ROUNDING_MS, type Rules } from './rule-context.js';

export const releaseRules: Rules = {
  'a release frees the key at once': async (scene) => {
    for (const [from, to] of [
      [scene.clientA, scene.clientB],
      [scene.clientB, scene.clientB],
    ] as const) {
      const hold = await scene.expectGrant(from);
      assert.equal(await hold.release({ used: 1 }), true);
      const next = await scene.expectGrant(to);
      assert.equal(await next.release({ used: 1, keepMs: 0 }), true);
    }
  },

  'a second release changes nothing': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    await hold.release({ used: 1 });
    await hold.release({ used: 1 });
    const next = await scene.expectGrant(scene.clientB);
    assert.equal(await hold.release({ used: 1 }), false);
    assert.equal(await hold.release({ used: 1, keepMs: 60_000 }), false);
    await scene.expectBusy(scene.clientA);
    assert.equal(await next.release({ used: 1 }), true);
    await scene.expectGrant(scene.clientA);
  },

  'an owner may take the key again after its release': async (scene) => {
    const owner = randomUUID();
    const first = await scene.expectGrant(scene.clientA, { owner });
    await first.release({ used: 1 });
    const second = await scene.expectGrant(scene.clientA, { owner });
    assert.ok(second.first > first.first);
    assert.equal(await second.release({ used: 1 }), true);
  },

  '`keepMs` keeps the key from everybody, then it is free': async (scene) => {
    const owner = randomUUID();
    const hold = await scene.expectGrant(scene.clientA, { owner });
    const sent = performance.now();
    assert.equal(await hold.release({ used: 1, keepMs: scene.leaseMs }), true);
    const { remainingMs } = await scene.expectBusy(scene.clientB);
    if (remainingMs !== undefined) assert.ok(remainingMs <= scene.leaseMs + ROUNDING_MS);
    await scene.expectBusy(scene.clientA);
    await scene.expectBusy(scene.clientA, { owner });
    const { at } = await scene.pollUntilGranted(scene.clientB);
    assert.ok(at >= sent + scene.leaseMs - ROUNDING_MS, 'the key was not kept long enough');
  },

  '`keepMs` may outlast the lease': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA, { leaseMs: scene.leaseMs });
    const sent = performance.now();
    assert.equal(await hold.release({ used: 1, keepMs: 2 * scene.leaseMs }), true);
    const { at } = await scene.pollUntilGranted(scene.clientB, 2 * scene.leaseMs);
    assert.ok(at >= sent + 2 * scene.leaseMs - ROUNDING_MS, 'the key was not kept long enough');
  },

  'a kept key is nobody’s to renew, release or abandon': async (scene) => {
    const owner = randomUUID();
    const hold = await scene.expectGrant(scene.clientA, { owner });
    await hold.release({ used: 1, keepMs: 60_000 });
    if (hold.renew !== undefined) assert.equal(await hold.renew(scene.leaseMs), false);
    await hold.release({ used: 1 });
    await scene.clientA.abandon(scene.key, owner);
    await scene.expectBusy(scene.clientB);
  },

  'abandon takes back what the owner holds': async (scene) => {
    const owner = randomUUID();
    const hold = await scene.expectGrant(scene.clientA, { owner });
    await scene.clientA.abandon(scene.key, owner);
    await scene.expectGrant(scene.clientB);
    if (hold.renew !== undefined) assert.equal(await hold.renew(scene.leaseMs), false);
    assert.equal(await hold.release({ used: 1 }), false);
    await scene.expectBusy(scene.clientA);
  },

  'abandon of nothing succeeds': async (scene) => {
    const owner = randomUUID();
    await scene.clientA.abandon(scene.key, owner);
    const hold = await scene.expectGrant(scene.clientA, { owner });
    await hold.release({ used: 1 });
    await scene.clientA.abandon(scene.key, owner);
    await scene.expectGrant(scene.clientB);
  },

  'abandon leaves other owners alone': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    await scene.clientA.abandon(scene.key, randomUUID());
    await scene.clientB.abandon(scene.key, randomUUID());
    await scene.expectBusy(scene.clientB);
    assert.equal(await hold.release({ used: 1 }), true);
  },
};
