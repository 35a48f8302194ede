import { Gate } from '../../gate.js';
import { createLocker } from '../leases.fixture.js';
import { CANNOT_COMMIT, ignoreErrors, type Rules, type SqlContext, UNCHANGED } from './rule.js';
import { readPooledSettings, untilBlocked } from './sql.rules.js';

/** After a deadlock, the server rolls back the smaller transaction, which must be the fenced one. */
async function beginLargeTransaction({ database }: SqlContext): Promise<void> {
  await database.query('BEGIN');
  await database.query(`INSERT INTO accounts VALUES ${Array.from({ length: 50 }, (_, i) => `(${i + 10}, 0)`).join()}`);
}

/** Writes, truncates another table, and writes again. Catches each error. */
export function writeAroundTruncate({ client }: SqlContext, tx: object): Promise<void> {
  return ignoreErrors(
    () => client.insert(tx, 4),
    () => client.query(tx, 'TRUNCATE drafts'),
    () => client.insert(tx, 5),
  );
}

/** For MariaDB and MySQL. A request that waits for the pool's connection must get it with its settings restored. */
export const MYSQL_RULES = {
  'refuses TRUNCATE, which would commit': async (context) => {
    await expect(context.run((tx) => writeAroundTruncate(context, tx))).rejects.toMatchObject(CANNOT_COMMIT);
    expect(await context.database.balances()).toEqual(UNCHANGED);
  },

  'retries a check that is the victim of a deadlock': async (context) => {
    const { client, database } = context;
    const lockFence = (key: string) =>
      database.query(`SELECT 1 FROM nestjs_locked_fences WHERE resource = '${key}' FOR UPDATE`);
    const settings = await readPooledSettings(context);
    const leases = await createLocker().acquire(['account:1', 'account:2']);
    await client.transact(leases, () => client.read(1));

    await beginLargeTransaction(context);
    await lockFence('account:2');
    const writing = client.transact(leases, () => client.write(1, 70));
    await untilBlocked(database);
    const nextUser = readPooledSettings(context);
    await lockFence('account:1');
    await database.query('ROLLBACK');
    await writing;
    expect([await nextUser, await database.balances()]).toEqual([settings, [70, 100, 100]]);
  },

  'stores nothing if the callback catches a deadlock and continues': async (context, error = CANNOT_COMMIT) => {
    const { client, database, run } = context;
    const update = (id: number) => `UPDATE accounts SET balance = 0 WHERE id = ${id}`;
    const settings = await readPooledSettings(context);
    for (const laterWrites of [0, 1, 2]) {
      await beginLargeTransaction(context);
      await database.query(update(2));
      const begun = new Gate();
      const nextUser = begun.opened.then(() => readPooledSettings(context));
      const call = run(async (tx) => {
        begun.open();
        await client.query(tx, update(1));
        const [other, own] = await Promise.allSettled([database.query(update(1)), client.query(tx, update(2))]);
        expect([other.status, own.status]).toEqual(['fulfilled', 'rejected']);
        await database.query('ROLLBACK');
        for (let i = 0; i < laterWrites; i++) await ignoreErrors(() => client.query(tx, update(3)));
      });
      await expect(call).rejects.toMatchObject(error);
      expect([await nextUser, await database.balances()]).toEqual([settings, UNCHANGED]);
    }
  },
} satisfies Rules<SqlContext>;
