import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ROUNDING_MS, type Rules, tokenAfter } from './rule-context.js';

/**
 * The rules for fencing tokens. A grant (a "hold") has a block of `count` tokens that starts at `first`. A request asks
 * for `turns` tokens, and a release reports how many were `used`.
 */
export const tokenRules: Rules = {
  'a hold has at least one token, and no more than were requested': async (context) => {
    const { maxTurns } = context.clientA;

    for (const turns of [1, Math.min(5, maxTurns), maxTurns]) {
      const hold = await context.expectGrant(context.clientA, { turns });
      assert.ok(
        hold.count >= 1 && hold.count <= turns,
        `the hold has ${String(hold.count)} tokens, but ${String(turns)} turns were requested`,
      );
      await hold.release({ used: 1 });
    }
  },

  'tokens increase after a release, past the last used token': async (context) => {
    let next = 1n;
    for (const used of [1, 3, 5, 0, 1, 5, 2]) {
      const client = used % 2 === 0 ? context.clientA : context.clientB;
      const hold = await context.expectGrant(client, { turns: 5 });
      assert.ok(hold.first >= next, 'a fencing token was reused or is lower than an earlier token');
      const handedOut = Math.min(used, hold.count);
      next = tokenAfter(hold, handedOut);
      await hold.release({ used: handedOut });
    }
  },

  'tokens increase after an expired lease, past all of its tokens': async (context) => {
    const lost = await context.createExpiredHold(context.clientA, { turns: context.clientA.maxTurns });
    const next = await context.expectGrant(context.clientB);
    assert.ok(next.first >= tokenAfter(lost), 'the backend issued a token that the expired hold may already have used');
  },

  'tokens increase after an abandoned hold': async (context) => {
    const owner = randomUUID();
    const abandoned = await context.expectGrant(context.clientA, { owner, turns: 5 });
    await context.clientB.abandon(context.key, owner);
    const next = await context.expectGrant(context.clientA);
    assert.ok(next.first > abandoned.first);
  },

  'tokens increase after a release with `keepMs`': async (context) => {
    const hold = await context.expectGrant(context.clientA, { turns: 5 });
    await hold.release({ used: hold.count, keepMs: 30 });
    const { hold: next } = await context.pollUntilGranted(context.clientB);
    assert.ok(next.first >= tokenAfter(hold));
  },

  'tokens increase after idle keys are purged': async (context) => {
    const hold = await context.expectGrant(context.clientA, { turns: context.clientA.maxTurns });
    await hold.release({ used: hold.count });
    await context.fixture.purge?.();
    const next = await context.expectGrant(context.clientB);
    assert.ok(next.first >= tokenAfter(hold));
  },

  'tokens increase after every client is closed': async (context) => {
    const hold = await context.expectGrant(context.clientA, { turns: context.clientA.maxTurns });
    await hold.release({ used: hold.count });
    await context.clientA.close?.();
    await context.clientB.close?.();
    const next = await context.expectGrant(context.clientB);
    assert.ok(next.first >= tokenAfter(hold));
  },

  'unused tokens are reclaimed, so that tokens do not run ahead of the clock': async (context) => {
    if (context.fixture.ownNumbers === true) return;
    const turns = context.clientA.maxTurns;
    const rounds = 100;
    const start = performance.now();
    let first: bigint | undefined;
    for (let round = 0; round < rounds; round++) {
      const hold = await context.expectGrant(context.clientA, { turns });
      first ??= hold.first;
      const elapsedMs = performance.now() - start;
      await hold.release({ used: 1 });
      // Unless a backend has its own counter, its tokens follow its clock in µs.
      const ahead = Number(hold.first - first) - elapsedMs * 1000;
      // Allow one token for each earlier hold, plus the rounding error of a clock with millisecond resolution.
      assert.ok(
        ahead <= round + ROUNDING_MS * 1000,
        `the tokens are ${String(Math.round(ahead))} µs ahead of the clock`,
      );
    }
  },
};
