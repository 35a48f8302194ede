import { AsyncLocalStorage } from 'node:async_hooks';
import { afterCommit, Locked } from 'nestjs-locked';
import type { Context } from './rule.js';

export interface Deposit {
  readonly amount: number;
  /** Runs after the write of each run that has this item. */
  readonly step?: (() => unknown) | undefined;
}

/** Stands for the context of a request, such as its tenant. */
export const requests = new AsyncLocalStorage<string>();

let count = 0;

/** Starts a service that adds amounts to the first account. Each has a new name, because a method warns only once. */
export function startTeller({ client, start }: Context) {
  class Teller {
    static {
      Object.defineProperty(this, 'name', { value: `Teller${++count}` });
    }

    /** The amounts of each run, and of each run whose `afterCommit()` callback was called. */
    readonly runs: number[][] = [];
    readonly commits: number[][] = [];
    /** The request that each run has seen. */
    readonly requests: (string | undefined)[] = [];

    @Locked('a', { transaction: true, batch: 10 })
    async deposit(items: readonly Deposit[]): Promise<string[]> {
      const amounts = items.map(({ amount }) => amount);
      this.runs.push(amounts);
      this.requests.push(requests.getStore());
      afterCommit(() => this.commits.push(amounts));
      const balance = amounts.reduce((sum, amount) => sum + amount, Number(await client.read(1)));
      await client.write(1, balance);
      for (const { step } of items) await step?.();
      return amounts.map((amount) => `added ${amount}`);
    }

    /** Has no `batch`, and can join the transaction of `deposit()`. */
    @Locked('a', { transaction: true })
    async transact(work: () => unknown): Promise<unknown> {
      return await work();
    }
  }
  return start(Teller);
}

export type Teller = Awaited<ReturnType<typeof startTeller>>;

/** Makes four calls at once, of which the third has `step`. Returns the result or the error of each. */
export function depositTogether(teller: Teller, step?: Deposit['step']): Promise<unknown[]> {
  const items = [{ amount: 1 }, { amount: 3 }, { amount: 9, step }, { amount: 27 }];
  return Promise.all(items.map((item) => teller.deposit([item]).catch((error: unknown) => error)));
}

export async function expectOneRun({ database }: Context, teller: Teller, outcomes: unknown[]): Promise<void> {
  expect(outcomes).toEqual([['added 1'], ['added 3'], ['added 9'], ['added 27']]);
  expect([teller.runs, teller.commits]).toEqual([[[1, 3, 9, 27]], [[1, 3, 9, 27]]]);
  expect(await database.balances()).toEqual([140, 100, 100]);
}

/** The third call of {@link depositTogether} must have failed with `error`, and the others must be stored once. */
export async function expectOnlyThirdFailed(
  { database }: Context,
  teller: Teller,
  outcomes: unknown[],
  error: object,
): Promise<void> {
  expect(outcomes).toMatchObject([['added 1'], ['added 3'], error, ['added 27']]);
  // MongoDB's driver repeats a run by itself after some errors.
  expect([...new Set(teller.runs.map(String))]).toEqual(['1,3,9,27', '1,3', '9,27', '9', '27']);
  expect(teller.commits).toEqual([[1, 3], [27]]);
  expect(await database.balances()).toEqual([131, 100, 100]);
}
