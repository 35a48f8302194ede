import { Gate } from '../../gate.js';
import { refusalOf } from '../../refusal-of.js';
import { createLocker } from '../leases.fixture.js';
import { BATCH_CONTEXT_RULES, depositInOwnTransaction } from './batch-context.rules.js';
import { expectOneRun, expectOnlyThirdFailed } from './batch.fixture.js';
import {
  BATCH_RULES,
  depositWithCaughtError,
  depositWithFailingCommit,
  NO_ANSWER,
  type POSTGRES_BATCH_RULES,
} from './batch.rules.js';
import type { COMMIT_RULES } from './commit.rules.js';
import type { FENCE_RULES } from './fence.rules.js';
import type { INJECTED_RULES } from './injected.rules.js';
import { type CALL_RULES, defineService, METHOD_RULES } from './method.rules.js';
import { type MYSQL_RULES, writeAroundTruncate } from './mysql.rules.js';
import { PART_RULES, watchRead } from './part.rules.js';
import { type Context, decline, DECLINED, ignoreErrors, type SqlContext, UNCHANGED, type Work } from './rule.js';
import { insertWithoutAwait, type POSTGRES_RULES, readSettings, type SQL_RULES } from './sql.rules.js';
import { leaveSleepingBranches, TIMER_RULES } from './timer.rules.js';

type Title = keyof (typeof COMMIT_RULES &
  typeof BATCH_RULES &
  typeof BATCH_CONTEXT_RULES &
  typeof POSTGRES_BATCH_RULES &
  typeof FENCE_RULES &
  typeof INJECTED_RULES &
  typeof METHOD_RULES &
  typeof PART_RULES &
  typeof CALL_RULES &
  typeof TIMER_RULES &
  typeof SQL_RULES &
  typeof POSTGRES_RULES &
  typeof MYSQL_RULES);

type Exception = {
  readonly rules: readonly Title[];
  /** Matches `<name> on <engine>`. */
  readonly clients: RegExp;
  readonly instead: string;
} & (
  | { /** The rule holds, with this error in place of its own. */ readonly error: object }
  | { /** Runs in place of the rule. */ check(context: Context): Promise<void> }
);

/** `work` inserts two accounts, and commits in between. */
async function expectEarlyCommit({ client, database, run, takeWarnings }: Context, work: Work): Promise<void> {
  await expect(run(work)).rejects.toMatchObject(refusalOf('fencing-early-commit'));
  expect(await database.balances()).toEqual(UNCHANGED);
  await client.transact(await createLocker({ strict: false }).acquire('lenient'), work);
  expect(await database.balances()).toEqual([...UNCHANGED, 0, 0]);
  // A call site warns only once, so a later client in the same spec gets no warning.
  for (const warning of takeWarnings()) expect(warning).toContain('committed a fenced transaction early');
}

/** Where a client departs from a rule, and what it does instead. The comments say where that is documented. */
export const EXCEPTIONS: readonly Exception[] = [
  // docs/integrations/mongodb.md, and the TSDoc of mongooseTransactions()
  {
    rules: ['refuses a manual commit, even if the callback catches the error'],
    clients: /on mongodb/,
    instead: 'lets commitTransaction() commit early with `strict: false`',
    check: (context) =>
      expectEarlyCommit(context, async (tx) => {
        const { client } = context;
        await client.insert(tx, 4);
        for (const commit of client.listEndings('commit')) await ignoreErrors(() => commit(tx));
        await client.insert(tx, 5);
      }),
  },
  {
    rules: ['explains a missing fence table'],
    clients: /on mongodb/,
    instead: 'creates the fence collection',
    async check({ client, database, lease }) {
      await client.transact(lease, () => client.write(1, 0), { table: 'missing' });
      expect([await database.balances(), await database.listFences()]).toEqual([[0, 100, 100], []]);
    },
  },
  // The API reference of `nestjs-locked/mongodb`
  {
    rules: ['refuses a manual rollback, even if the callback catches the error'],
    clients: /^the MongoDB driver/,
    instead: 'returns the result after abortTransaction(), and stores nothing',
    async check({ client, database, run }) {
      const result = await run(async (tx) => {
        await client.insert(tx, 4);
        for (const abort of client.listEndings('rollback')) await abort(tx);
        return await client.insert(tx, 5).then(() => 'aborted');
      });
      expect([result, await database.balances()]).toEqual(['aborted', UNCHANGED]);
    },
  },
  {
    rules: ['rolls back or refuses a write through the injected client if the call fails'],
    clients: /^the MongoDB driver/,
    instead: 'refuses that write in fencedTransaction(), because `transaction: true` needs Mongoose',
    async check({ client, database, run }) {
      const call = run(() => client.writeInjected!(1, 0).then(decline));
      await expect(call).rejects.toMatchObject(refusalOf('fencing-outside-write'));
      expect(await database.balances()).toEqual(UNCHANGED);
    },
  },
  {
    rules: Object.keys({
      ...METHOD_RULES,
      ...PART_RULES,
      ...BATCH_RULES,
      ...BATCH_CONTEXT_RULES,
      ...TIMER_RULES,
    }) as Title[],
    clients: /^the MongoDB driver/,
    instead: 'does not start with `transaction: true`, which needs Mongoose',
    check: ({ start }) => expect(start(defineService())).rejects.toThrow(/`transactions` option/),
  },
  // docs/reference/transaction-errors.md, and docs/reference/known-limits.md
  {
    rules: ['fails if the callback catches a duplicate key'],
    clients: /on (mariadb|mysql|sqlite)/,
    instead: 'commits the other writes, because that error does not abort the transaction',
    async check({ client, database, run }) {
      await run((tx) => ignoreErrors(...[4, 1, 5].map((id) => () => client.insert(tx, id))));
      expect(await database.balances()).toEqual([...UNCHANGED, 0, 0]);
    },
  },
  {
    rules: ['fails only the call of an item whose duplicate key the method catches'],
    clients: /on (mariadb|mysql|sqlite)/,
    instead: 'commits the run, because that error does not abort the transaction',
    check: async (context) => expectOneRun(context, ...(await depositWithCaughtError(context))),
  },
  {
    rules: ['refuses TRUNCATE, which would commit'],
    clients: /^TypeORM/,
    instead: 'lets TRUNCATE commit early with `strict: false`',
    check: (context: SqlContext) => expectEarlyCommit(context, (tx) => writeAroundTruncate(context, tx)),
  },
  {
    rules: [
      'commits the query of a task that the callback has left running',
      'fails if a task that the callback has left running aborts the transaction',
    ],
    clients: /^TypeORM/,
    instead: 'refuses the query of that task, and commits',
    async check(context: SqlContext) {
      expect(await insertWithoutAwait(context, 4)).toEqual({ call: 'succeeded', task: 'rejected' });
      expect(await context.database.balances()).toEqual([70, 100, 100]);
    },
  },
  {
    rules: [
      'commits the query of a task that the callback has left running',
      'fails if a task that the callback has left running aborts the transaction',
    ],
    clients: /^Prisma 6/,
    instead: 'may commit before the query of that task, which then fails',
    async check(context: SqlContext) {
      const { call, task } = await insertWithoutAwait(context, 4);
      const inserted = task === 'fulfilled' ? [0] : [];
      expect([call, await context.database.balances()]).toEqual(['succeeded', [70, 100, 100, ...inserted]]);
    },
  },
  {
    rules: [
      'fails if the callback catches a duplicate key',
      'fails only the call of an item whose duplicate key the method catches',
    ],
    clients: /^TypeORM.* on postgres/,
    instead: "fails with the server's error",
    error: { message: expect.stringContaining('transaction is aborted') },
  },
  {
    rules: ['fails only the call of an item whose duplicate key the method catches'],
    clients: /^MikroORM.* on postgres/,
    instead: "fails that call with the server's error for the flush",
    error: { code: '25P02' },
  },
  {
    rules: ['repeats nothing if COMMIT fails for another reason than a constraint'],
    clients: /^(?!TypeORM)/,
    instead: 'repeats the run, once the server has confirmed the rollback',
    check: async (context: SqlContext) =>
      expectOnlyThirdFailed(context, ...(await depositWithFailingCommit(context)), NO_ANSWER),
  },
  {
    rules: ['stores nothing if the callback catches a deadlock and continues'],
    clients: /^TypeORM/,
    instead: "fails with the server's error",
    error: { errno: 1213 },
  },
  {
    rules: ['refuses a manual rollback, even if the callback catches the error', 'refuses ROLLBACK followed by BEGIN'],
    clients: /^TypeORM/,
    instead: 'fails with its own message',
    error: { code: 'LOCK_USAGE', message: expect.stringContaining('rolled back its own transaction') },
  },
  // docs/integrations/typeorm.md, and "The fencing check" in docs/internals/architecture.md
  {
    rules: ['sets the server timeouts to the lease length'],
    clients: /^TypeORM.* on mariadb/,
    instead: "sets the idle timeout, and keeps the server's lock timeout for the callback",
    async check(context: SqlContext) {
      expect(await context.run((tx) => readSettings(context, tx))).toMatch(/^30s 50s/);
    },
  },
  {
    rules: ['sets the server timeouts to the lease length'],
    clients: /^TypeORM.* on mysql/,
    instead: "keeps the server's timeouts without `mysqlIdleTimeout`",
    async check(context: SqlContext) {
      expect(await context.run((tx) => readSettings(context, tx))).toMatch(/^28800s 50s/);
    },
  },
  // The header of lib/fencing/transaction/scope/query-decision.ts
  {
    rules: [
      'refuses the write of a leftover branch that sleeps first, also in a method that a timer has called',
      'refuses the write of a leftover branch again when a timer retries it',
    ],
    clients: /^TypeORM on/,
    instead: 'stores that write, which would not have joined with `joinRepositories: false`',
    async check(context) {
      const branches = await leaveSleepingBranches(context, await context.start(defineService()));
      expect([branches, await context.database.balances()]).toEqual([
        ['fulfilled', 'fulfilled'],
        [100, 0, 100],
      ]);
    },
  },
  // The header of lib/fencing/transaction/scope/turns.ts
  {
    rules: ['shows its queries in flight, during which no further part may start'],
    clients: /postgres\.js|Mongoose/,
    instead: 'does not show them',
    check: async (context) => expect(await watchRead(context)).toEqual({ isSeen: false, isIdle: true }),
  },
  // docs/reference/fencing.md
  {
    rules: ["refuses a call of a batch method in the client's own transaction"],
    clients: /^(?!.*(MikroORM|Mongoose|nestjs-cls))/,
    instead: 'cannot detect it, and commits the calls in a run of their own',
    async check(context) {
      const { teller, outcomes } = await depositInOwnTransaction(context);
      await expectOneRun(context, teller, outcomes);
    },
  },
  // docs/integrations/prisma-8.md. Prisma 8 has no object for the fenced transaction, so its task uses the injected client.
  {
    rules: ['commits the query of a task that the callback has left running'],
    clients: /^Prisma 8/,
    instead: 'runs the write of that task on the pool, with a warning',
    async check(context: SqlContext) {
      expect(await insertWithoutAwait(context, 4)).toEqual({ call: 'succeeded', task: 'fulfilled' });
      expect(await context.database.balances()).toEqual([70, 100, 100, 0]);
      expect(context.takeWarnings()).toEqual([expect.stringContaining('did not await a write')]);
    },
  },
  {
    rules: ['fails if a task that the callback has left running aborts the transaction'],
    clients: /^Prisma 8/,
    instead: 'commits, because that task fails on the pool',
    async check(context: SqlContext) {
      expect(await insertWithoutAwait(context, 1)).toEqual({ call: 'succeeded', task: 'rejected' });
      expect(await context.database.balances()).toEqual([70, 100, 100]);
      // A call site warns only once.
      for (const warning of context.takeWarnings()) expect(warning).toContain('did not await a write');
    },
  },
  {
    rules: ['refuses a write on the transaction after its rollback'],
    clients: /^Prisma 8/,
    instead: 'refuses that write as a mistake that `strict` can allow',
    async check({ client, database, run }) {
      const gate = new Gate();
      let late: Promise<unknown> | undefined;
      const call = run((tx) => {
        late = gate.pass().then(() => client.insert(tx, 4));
        return decline();
      });
      await expect(call).rejects.toBe(DECLINED);

      gate.open();
      await expect(late).rejects.toMatchObject(refusalOf('fencing-write-after-rollback'));
      expect(await database.balances()).toEqual(UNCHANGED);
    },
  },
];
