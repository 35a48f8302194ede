import { isDeepStrictEqual } from 'node:util';
import { LockLostError } from 'nestjs-locked';
import { DECLINED } from '../../../support/fencing/rules/rule.js';
import { getLoss, LOSS_CODES, type LossName } from '../losses.js';
import { type Item, toResult } from './counter.js';

/** The first run has all four and fails. The holder then repeats the first half, and the second half waits. */
export const HOLDER_ITEMS: readonly Item[] = [{ digit: 0 }, { digit: 1 }, { digit: 2, isBad: true }, { digit: 3 }];
export const RIVAL_ITEMS: readonly Item[] = [{ digit: 4 }, { digit: 5 }];

/** All calls on one account, after they have ended. */
export interface Result {
  /** Those of the holder's calls, and then those of the rival's. */
  readonly outcomes: readonly PromiseSettledResult<unknown>[];
  readonly balance: number;
  /** The digits of each run in the holder's application. */
  readonly runs: readonly (readonly number[])[];
}

export interface Fault {
  readonly loss: LossName;
  /** The holder's steps, up to the one at which it has lost its lease. */
  readonly steps: readonly string[];
  readonly isImpatient: boolean;
}

/** Returns `stored`, `stored and lost`, `declined` or the code of the error. */
export function describeOutcome(outcome: PromiseSettledResult<unknown>): string {
  if (outcome.status === 'fulfilled') return 'stored';
  const error: unknown = outcome.reason;
  if (error instanceof LockLostError && error.completed) return 'stored and lost';
  return error === DECLINED ? 'declined' : String((error as { code?: unknown }).code ?? error);
}

/** What must hold at every step: each call is stored once and has its own result, or has failed and is not stored. */
export function findDamage({ outcomes, balance }: Result): string[] {
  return [...HOLDER_ITEMS, ...RIVAL_ITEMS].flatMap((item, i) => {
    const outcome = outcomes[i]!;
    const kind = describeOutcome(outcome);
    const times = Math.floor(balance / 10 ** item.digit) % 10;
    const isStored = kind.startsWith('stored');
    if (times !== Number(isStored)) return `call ${i} reports "${kind}", but is stored ${times} times`;
    if (isStored) {
      const result = outcome.status === 'fulfilled' ? outcome.value : (outcome.reason as LockLostError).result;
      return isDeepStrictEqual(result, [toResult(item)]) ? [] : `call ${i} got ${JSON.stringify(result)}`;
    }
    const allowed = HOLDER_ITEMS.includes(item) ? [...LOSS_CODES, 'LOCK_TIMEOUT', item.isBad && 'declined'] : [];
    return allowed.includes(kind) ? [] : `call ${i} failed for another reason than the loss: ${kind}`;
  });
}

/** What depends on the step: which calls fail, and that nothing repeats after the loss. */
export function findWrongOutcomes({ outcomes, runs }: Result, { loss, steps, isImpatient }: Fault): string[] {
  const { reason, isNoticedLate } = getLoss(loss);
  const kinds = outcomes.slice(0, HOLDER_ITEMS.length).map(describeOutcome);
  const isInFirstRun = !steps.slice(0, -1).includes('after ROLLBACK');
  const hasCommitted = steps.includes('with COMMIT in flight');
  const [firstHalf, secondHalf] = [kinds.slice(0, 2), kinds.slice(2)];
  // The holder takes the other calls along only when its method begins. Until then, they may get leases of their own.
  const hasMerged = steps.includes('with the read in flight');
  const ofRun = kinds.slice(0, isInFirstRun ? (hasMerged ? 4 : 1) : 2);
  const problems: string[] = [];
  const check = (rule: string, actual: readonly string[], expected: readonly unknown[]): void => {
    if (!actual.every((kind) => expected.includes(kind)))
      problems.push(`${rule}, but the calls report ${kinds.join()}`);
  };

  // The release may reveal a loss that nothing else has noticed.
  const committed = [isImpatient && 'stored and lost', !(isImpatient && reason) && 'stored'];
  if (hasCommitted) check('the repeat has committed', firstHalf, committed);
  else if (reason) check('the run has lost its lease', ofRun, LOSS_CODES);
  else if (steps.at(-1) === 'with BEGIN in flight') check('the rival has written', ofRun, ['LOCK_STALE_TOKEN']);
  if (reason && hasMerged && isInFirstRun && runs.length > 1)
    problems.push(`the lost run was repeated: ${JSON.stringify(runs)}`);

  const hasJumped = reason !== undefined && reason !== 'shutdown' && !isNoticedLate;
  if (!isInFirstRun && hasJumped)
    check('the second half waits by itself', secondHalf, isImpatient ? ['LOCK_TIMEOUT'] : ['declined', 'stored']);
  return problems;
}
