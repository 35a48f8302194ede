// The async contexts around a method with `batch`: those of its callers, and those of the tasks that it leaves running.
import { AsyncLocalStorage } from 'node:async_hooks';
import { jest } from '@jest/globals';
import { depositTogether, expectOneRun, expectOnlyThirdFailed, requests, startTeller } from './batch.fixture.js';
import { type Context, decline, DECLINED, ignoreErrors, type Rules, UNCHANGED } from './rule.js';

const DAY_MS = 24 * 60 * 60 * 1_000;
const AFTER_FAILED_RUN = { code: 'LOCK_USAGE', message: expect.stringContaining('after its run has failed') };
const SEPARATE_RUNS = [[1], [3], [9], [27]];

type RunTask = (work: () => Promise<unknown>) => Promise<unknown>;

/** The tasks of other methods are refused for only one lease length. */
async function nowAndAfterADay(check: () => Promise<void>): Promise<void> {
  await check();
  const now = performance.now.bind(performance);
  const spy = jest.spyOn(performance, 'now').mockImplementation(() => now() + DAY_MS);
  await check().finally(() => spy.mockRestore());
}

/** Makes the four calls in a transaction that the application has begun by itself. */
export async function depositInOwnTransaction(context: Context) {
  const teller = await startTeller(context);
  let outcomes: unknown[] = [];
  await context.client.transactUnfenced(async () => (outcomes = await depositTogether(teller)));
  return { teller, outcomes };
}

export const BATCH_CONTEXT_RULES = {
  "runs a batch in no caller's context, even for a single call": async (context) => {
    const teller = await startTeller(context);
    await expectOneRun(context, teller, await requests.run('first', () => depositTogether(teller)));
    await requests.run('second', () => teller.deposit([{ amount: 1 }]));
    expect(teller.requests).toEqual([undefined, undefined]);
  },

  "rolls back a call of a batch method with its caller's fenced transaction": async (context) => {
    const teller = await startTeller(context);
    await expect(teller.transact(() => depositTogether(teller).then(decline))).rejects.toBe(DECLINED);
    expect([teller.runs, teller.commits, await context.database.balances()]).toEqual([SEPARATE_RUNS, [], UNCHANGED]);
  },

  "refuses a call of a batch method in the client's own transaction": async (context) => {
    const { teller, outcomes } = await depositInOwnTransaction(context);
    const refusal = { code: 'LOCK_USAGE', message: expect.stringContaining('already open') };
    expect(outcomes).toMatchObject([refusal, refusal, refusal, refusal]);
    expect([teller.runs, await context.database.balances()]).toEqual([[], UNCHANGED]);
  },

  'does not merge the calls of a task that another failed transaction has left running': async (context) => {
    const teller = await startTeller({
      ...context,
      start: (service, options) =>
        context.start(service, { ...options, strict: { allow: ['fencing-call-after-rollback'] } }),
    });
    let runTask!: RunTask;
    await ignoreErrors(() => teller.transact(() => ((runTask = AsyncLocalStorage.snapshot()), decline())));
    await runTask(() => depositTogether(teller));
    expect([teller.runs, await context.database.balances()]).toEqual([SEPARATE_RUNS, [140, 100, 100]]);
    expect(context.takeWarnings()).toEqual([expect.stringMatching(/\.transact left a task.*\.deposit after the roll/)]);
  },

  'refuses the writes and the joining calls of a task that a failed run has left running, with no time limit': async (
    context,
  ) => {
    const { client, database } = context;
    const teller = await startTeller(context);
    const tasks: [RunTask, tx: object][] = [];
    const outcomes = await depositTogether(teller, () => {
      tasks.push([AsyncLocalStorage.snapshot(), client.current()]);
      return decline();
    });
    await expectOnlyThirdFailed(context, teller, outcomes, DECLINED);
    expect(tasks).toHaveLength(3);
    const calls = [() => teller.transact(() => client.write(2, 0)), () => teller.deposit([{ amount: 9 }])];
    await nowAndAfterADay(async () => {
      for (const [runTask, tx] of tasks) {
        await expect(runTask(async () => await client.insert(tx, 4))).rejects.toBeDefined();
        await expect(runTask(async () => await client.write(2, 0))).rejects.toBeDefined();
        for (const call of calls) await expect(runTask(call)).rejects.toMatchObject(AFTER_FAILED_RUN);
      }
    });
    expect(await database.balances()).toEqual([131, 100, 100]);
  },
} satisfies Rules;
