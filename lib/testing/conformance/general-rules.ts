import assert from 'node:assert/strict';
import type { Hold } from '../../core/contract/backend.js';
import { EDGE_CASE_KEYS } from './edge-case-keys.js';
import { type Rules, type RuleContext, expectSoon } from './rule-context.js';

export const generalRules: Rules = {
  'answers a ping': async (scene) => {
    await scene.clientA.ping();
    await scene.clientB.ping();
  },

  'works again after it was closed, and again closed': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    await hold.release({ used: 1 });
    await scene.clientA.close?.();
    await scene.clientA.close?.();
    await scene.clientA.ping();
    await scene.expectGrant(scene.clientA);
    await scene.expectBusy(scene.clientB);
  },

  'a client that closes leaves the others at work': async (scene) => {
    const hold = await scene.expectGrant(scene.clientB);
    await scene.clientA.ping();
    await scene.clientA.close?.();
    if (hold.renew !== undefined) assert.notEqual(await hold.renew(10_000), false);
    assert.equal(await hold.release({ used: 1 }), true);
  },

  'keeps hostile keys apart': async (scene) => {
    const holds = new Map<string, Hold>();
    for (const key of EDGE_CASE_KEYS) {
      holds.set(key, await scene.expectGrant(scene.clientA, { key }));
    }
    for (const key of EDGE_CASE_KEYS) await scene.expectBusy(scene.clientB, { key });
    for (const hold of holds.values()) assert.equal(await hold.release({ used: 1 }), true);
    for (const key of EDGE_CASE_KEYS) {
      const hold = await scene.expectGrant(scene.clientB, { key });
      await hold.release({ used: 1 });
    }
  },

  'wakes for hostile keys': async (scene) => {
    for (const key of EDGE_CASE_KEYS) {
      const hold = await scene.expectGrant(scene.clientA, { key });
      const woken = scene.clientB.freed?.(key, new AbortController().signal);
      await hold.release({ used: 1 });
      if (woken !== undefined) await expectSoon(`waking for ${JSON.stringify(key)}`, woken);
    }
  },

  'keeps nothing of 1,000 keys that were released': async (scene) => {
    // Few at a time: it is not about how much a store can take.
    for (let batch = 0; batch < 100; batch++) await Promise.all(cycles(scene, batch));
    if (scene.fixture.residue !== undefined) assert.equal(await scene.fixture.residue(), 0);
  },
};

function cycles(scene: RuleContext, batch: number): Promise<unknown>[] {
  return Array.from({ length: 10 }, async (_, i) => {
    const hold = await scene.expectGrant(i % 2 === 0 ? scene.clientA : scene.clientB, {
      key: `${scene.key}:${String(batch)}:${String(i)}`,
    });
    assert.equal(await hold.release({ used: 1 }), true);
  });
}
