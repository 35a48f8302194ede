import { AsyncResource } from 'node:async_hooks';
import { allowWarnings } from '../../allow-warnings.js';
import { createLocker } from '../leases.fixture.js';
import { decline, DECLINED, type Rules, type SqlContext, UNCHANGED, type Work } from './rule.js';

/** More than any client needs to get from the callback's error to its ROLLBACK. */
const MICROTASKS = 60;

/** Fails a call while another async context, such as an event listener's, calls `end` in every microtask. */
async function failBeside({ client }: SqlContext, end: Work, hasRunningQuery: boolean): Promise<void> {
  const attempts: Promise<unknown>[] = [];
  const keepEnding = AsyncResource.bind(async (tx: object) => {
    for (let i = 0; i < MICROTASKS; i++) {
      attempts.push(Promise.allSettled([(async () => await end(tx))()]));
      await Promise.resolve();
    }
  });
  let listener: Promise<void> | undefined;
  const lease = await createLocker().acquire('account:1');
  const call = client.transact(lease, async (tx) => {
    await client.query(tx, 'UPDATE accounts SET balance = 0 WHERE id = 1');
    if (hasRunningQuery) attempts.push(Promise.allSettled([client.query(tx, 'SELECT 1 AS one')]));
    listener = keepEnding(tx);
    await decline();
  });
  await expect(call).rejects.toBe(DECLINED);
  await listener;
  await Promise.all(attempts);
}

/** For PostgreSQL, MariaDB and MySQL. */
export const ROLLBACK_RULES = {
  'stores nothing if another async context commits as the callback fails': async (context) => {
    const { client, database } = context;
    // Some clients pass the statements that follow their ROLLBACK on to pg.
    allowWarnings(/already executing a query is deprecated/);
    const texts = [
      ...['COMMIT /* ROLLBACK */', 'COMMIT; ROLLBACK'],
      ...(database.engine === 'postgres' ? ['END'] : ['BEGIN', 'TRUNCATE drafts', 'SET autocommit = 1']),
    ];
    const endings = [
      ...client.listEndings('commit').map((end, i) => [i === 0 ? 'COMMIT' : 'commit()', end] as const),
      ...texts.map((sql) => [sql, (tx: object) => client.query(tx, sql)] as const),
    ];
    for (const [ending, end] of endings) {
      for (const hasRunningQuery of [false, true]) {
        await failBeside(context, end, hasRunningQuery);
        const balances = await database.balances();
        expect({ ending, hasRunningQuery, balances }).toEqual({ ending, hasRunningQuery, balances: UNCHANGED });
      }
    }
  },
} satisfies Rules<SqlContext>;
