import assert from 'node:assert/strict';
import type { Hold } from '../../core/contract/backend.js';
import { EDGE_CASE_KEYS } from './edge-case-keys.js';
import { type Rules, type RuleContext } from './rule-context.js';

export const generalRules: Rules = {
  'responds to a ping': async (context) => {
    await context.clientA.ping();
    await context.clientB.ping();
  },

  'can be closed twice and then used again': async (context) => {
    const hold = await context.expectGrant(context.clientA);
    await hold.release({ used: 1 });
    await context.clientA.close?.();
    await context.clientA.close?.();
    await context.clientA.ping();
    await context.expectGrant(context.clientA);
    await context.expectBusy(context.clientB);
  },

  'closing a client does not affect the holds of other clients': async (context) => {
    const hold = await context.expectGrant(context.clientB);
    await context.clientA.ping();
    await context.clientA.close?.();
    if (hold.renew !== undefined) assert.notEqual(await hold.renew(10_000), false);
    assert.equal(await hold.release({ used: 1 }), true);
  },

  'treats edge-case keys as distinct': async (context) => {
    const holds = new Map<string, Hold>();

    for (const key of EDGE_CASE_KEYS) {
      holds.set(key, await context.expectGrant(context.clientA, { key }));
    }

    for (const key of EDGE_CASE_KEYS) await context.expectBusy(context.clientB, { key });
    for (const hold of holds.values()) assert.equal(await hold.release({ used: 1 }), true);

    for (const key of EDGE_CASE_KEYS) {
      const hold = await context.expectGrant(context.clientB, { key });
      await hold.release({ used: 1 });
    }
  },

  'wakes the waiters of edge-case keys': async (context) => {
    for (const key of EDGE_CASE_KEYS) {
      const hold = await context.expectGrant(context.clientA, { key });
      const woken = context.clientB.freed?.(key, new AbortController().signal);
      await hold.release({ used: 1 });
      if (woken !== undefined) await context.expectSoon(`a wake-up for the key ${JSON.stringify(key)}`, woken);
    }
  },

  'leaves no data behind after releasing 1,000 keys': async (context) => {
    // Use small batches, because this is not a load test.
    for (let batch = 0; batch < 100; batch++) await Promise.all(acquireAndReleaseBatch(context, batch));
    if (context.fixture.residue !== undefined) assert.equal(await context.fixture.residue(), 0);
  },
};

function acquireAndReleaseBatch(context: RuleContext, batch: number): Promise<unknown>[] {
  return Array.from({ length: 10 }, async (_, i) => {
    const hold = await context.expectGrant(i % 2 === 0 ? context.clientA : context.clientB, {
      key: `${context.key}:${String(batch)}:${String(i)}`,
    });
    assert.equal(await hold.release({ used: 1 }), true);
  });
}
