// Which failures of a run with `batch` are a certain rollback, after which the good calls run again.
import { depositTogether, expectOnlyThirdFailed, startTeller, type Teller } from './batch.fixture.js';
import {
  CANNOT_COMMIT,
  type Context,
  decline,
  DECLINED,
  ignoreErrors,
  type Rules,
  type SqlContext,
  UNCHANGED,
} from './rule.js';

/** Drizzle names only the statement. */
export const NO_ANSWER = { message: expect.stringMatching(/no answer|query: commit/) };

export async function depositWithFailingCommit(context: SqlContext): Promise<[Teller, unknown[]]> {
  const { client } = context;
  const teller = await startTeller(context);
  const insert = () => client.query(client.current(), 'INSERT INTO unknown_outcomes VALUES (1)');
  return [teller, await depositTogether(teller, insert)];
}

export async function depositWithCaughtError(context: Context): Promise<[Teller, unknown[]]> {
  const { client } = context;
  const teller = await startTeller(context);
  return [teller, await depositTogether(teller, () => ignoreErrors(() => client.insert(client.current(), 2)))];
}

async function expectBadItem(context: Context, step: () => unknown, error: object): Promise<void> {
  const teller = await startTeller(context);
  await expectOnlyThirdFailed(context, teller, await depositTogether(teller, step), error);
}

/** With this trigger, writing a negative balance gives the server's error for a deadlock, without a wait. */
const MYSQL_TRIGGER = {
  create: `CREATE TRIGGER deadlock BEFORE UPDATE ON accounts FOR EACH ROW
    IF NEW.balance < 0 THEN SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213, MESSAGE_TEXT = 'Deadlock found'; END IF`,
  drop: 'DROP TRIGGER deadlock',
};
const POSTGRES_TRIGGER = {
  create: `CREATE FUNCTION deadlock() RETURNS trigger LANGUAGE plpgsql
      AS $$ BEGIN RAISE 'deadlock detected' USING ERRCODE = '40P01'; END $$;
    CREATE TRIGGER deadlock BEFORE UPDATE ON accounts FOR EACH ROW WHEN (NEW.balance < 0) EXECUTE FUNCTION deadlock()`,
  drop: 'DROP FUNCTION deadlock CASCADE',
};

/** Makes eight calls at once. Each run with more than one of them fails in `deadlock`. */
async function expectSingleRuns(context: SqlContext, deadlock: () => Promise<unknown>): Promise<void> {
  const { database } = context;
  const trigger = database.engine === 'postgres' ? POSTGRES_TRIGGER : MYSQL_TRIGGER;
  const teller = await startTeller(context);
  const step = () => teller.runs.at(-1)!.length > 1 && deadlock();
  await database.query(trigger.create);
  const calls = [1, 2, 3, 4, 5, 6, 7, 8].map((amount) => teller.deposit([{ amount, step }]));
  await Promise.allSettled(calls);
  await database.query(trigger.drop);
  await Promise.all(calls);
  expect(teller.runs.map((run) => run.join('')).join(' ')).toBe('12345678 1234 1 2 3 4 5678 5 6 7 8');
  expect(await database.balances()).toEqual([136, 100, 100]);
}

export const BATCH_RULES = {
  'fails only the call of an item for which the method throws': (context) => expectBadItem(context, decline, DECLINED),

  'fails only the call of an item whose duplicate key the method catches': async (context, error = CANNOT_COMMIT) => {
    await expectOnlyThirdFailed(context, ...(await depositWithCaughtError(context)), error);
  },
} satisfies Rules;

export const SQL_BATCH_RULES = {
  // MikroORM sends the write after the method has returned.
  'fails only the call of an item whose write or flush the database refuses': (context) =>
    expectBadItem(context, () => context.client.write(2, null as never), {
      message: expect.stringMatching(/null|missing|update "?`?accounts/i),
    }),

  'runs calls singly after their second deadlock in a write or flush': (context) =>
    expectSingleRuns(context, () => context.client.write(2, -1)),

  'runs calls singly after their second deadlock in raw SQL': (context) => {
    const { client } = context;
    return expectSingleRuns(context, () => client.query(client.current(), 'UPDATE accounts SET balance = -1'));
  },
} satisfies Rules<SqlContext>;

export const POSTGRES_BATCH_RULES = {
  'fails only the call of an item for which a deferred constraint refuses COMMIT': (context) => {
    const { client } = context;
    const insert = () => client.query(client.current(), 'INSERT INTO deferred_codes VALUES (1), (1)');
    return expectBadItem(context, insert, { message: expect.stringMatching(/unique|validation|query: commit/i) });
  },

  'repeats nothing if COMMIT fails for another reason than a constraint': async (context) => {
    const [teller, outcomes] = await depositWithFailingCommit(context);
    expect(outcomes).toMatchObject([NO_ANSWER, NO_ANSWER, NO_ANSWER, NO_ANSWER]);
    expect([teller.runs, teller.commits, await context.database.balances()]).toEqual([[[1, 3, 9, 27]], [], UNCHANGED]);
  },
} satisfies Rules<SqlContext>;
