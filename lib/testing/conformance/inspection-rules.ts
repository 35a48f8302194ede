import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Hold, StoredHold } from '../../core/contract/backend.js';
import { LONG_LEASE_MS, ROUNDING_MS, type RuleContext, type Rules } from './rule-context.js';

type Check = (context: RuleContext, inspect: () => Promise<readonly StoredHold[]>) => Promise<void>;

/** Wraps a check so that it only runs on a backend that has `inspect`. */
function withInspect(check: Check): Rules[string] {
  return async (context) => {
    const inspect = context.clientB.inspect?.bind(context.clientB);
    if (inspect) await check(context, () => inspect(context.key));
  };
}

export const inspectionRules: Rules = {
  'reports an exclusive hold until it is released, without its owner': withInspect(async (context, inspect) => {
    assert.deepEqual(await inspect(), []);
    const owner = randomUUID();
    const hold = await context.expectGrant(context.clientA, { owner, turns: Math.min(8, context.clientA.maxTurns) });
    const [stored, ...others] = await inspect();
    assert.ok(stored && others.length === 0, 'inspect() must report exactly one hold');
    assert.equal(stored.mode, 'exclusive');
    assert.ok(mayDescribe(stored, hold), "the reported token is not in the hold's block");
    const { remainingMs = LONG_LEASE_MS } = stored;
    assert.ok(remainingMs > LONG_LEASE_MS / 2 && remainingMs <= LONG_LEASE_MS + ROUNDING_MS, 'wrong remaining time');
    assert.ok(!Object.values(stored).includes(owner), 'inspect() must not reveal the owner ID');
    await context.expectBusy(context.clientB);
    await hold.release({ used: 1 });
    assert.deepEqual(await inspect(), []);
  }),

  'reports each shared hold': withInspect(async (context, inspect) => {
    if (context.clientA.shares !== true) return;
    const first = await context.expectGrant(context.clientA, { mode: 'shared', permits: 3 });
    const second = await context.expectGrant(context.clientB, { mode: 'shared', permits: 3 });
    assert.deepEqual(
      (await inspect()).map(({ mode }) => mode),
      ['shared', 'shared'],
    );
    await first.release({ used: 1 });
    const [stored, ...others] = await inspect();
    assert.ok(stored && others.length === 0 && mayDescribe(stored, second), 'inspect() must report the remaining hold');
  }),

  'reports a key that stays locked after its release': withInspect(async (context, inspect) => {
    const hold = await context.expectGrant(context.clientA);
    await hold.release({ used: 1, keepMs: LONG_LEASE_MS });
    assert.equal((await inspect()).length, 1);
  }),

  'does not report an expired hold': withInspect(async (context, inspect) => {
    const hold = await context.expectGrant(context.clientA, { leaseMs: context.leaseMs });
    // A hold without `renew` ends with its session, which the lease rules cover.
    if (!hold.renew) return;

    const pollUntilFree = async (): Promise<void> => {
      while (!context.endSignal.aborted && (await inspect()).length > 0) await sleep(ROUNDING_MS);
    };

    await context.expectSoon('inspect() to report the key as free', pollUntilFree());
    await context.expectGrant(context.clientB);
  }),
};

function mayDescribe({ token }: StoredHold, { first, count }: Hold): boolean {
  return token === undefined || (token >= first && token < first + BigInt(count));
}
