import { jest } from '@jest/globals';
import { fencedTransaction, type TransactionClient } from '../../../../lib/fencing/index.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { MYSQL_ENGINES, listClients, useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';
import { Gate } from '../../../support/gate.js';
import { isSelected } from '../../../support/versions.js';

/** The server refuses to restore a timeout from this value. */
const BREAK_RESTORE = "SET @nestjs_locked_innodb_lock_wait_timeout = 'broken'";
const NOT_RESTORED = expect.stringMatching(/^NESTJS_LOCKED_SQL .*could not restore.*read-only/);

describe.each(MYSQL_ENGINES)('the session on %s', (engine) => {
  const bank = useBank(engine);
  const warnings = captureWarnings();
  let client: OpenClient;
  const query = async (tx: object, sql: string): Promise<unknown> => await client.transactions.query(tx, sql);
  const run = <T>(work: (tx: object) => Promise<T>, transactions = client.transactions): Promise<T> =>
    createLocker().using('account:1', (lease) => fencedTransaction(transactions, lease, work));

  afterEach(async () => {
    jest.restoreAllMocks();
    await client.close();
  });

  describe.each(['commit', 'rollback'])('that cannot be restored after a %s', (end) => {
    async function breakRestore(transactions = client.transactions): Promise<void> {
      // Sequelize prints a message about a closed connection.
      jest.spyOn(console, 'warn').mockImplementation(() => undefined);
      const work = async (tx: object): Promise<string> => {
        await client.write(1, 0);
        await query(tx, BREAK_RESTORE);
        if (end === 'rollback') throw new Error('declined');
        return 'done';
      };
      expect(await run(work, transactions).catch(String)).toBe(end === 'commit' ? 'done' : 'Error: declined');
    }

    it.each(listClients(engine).filter((name) => !name.includes('Prisma')))('is closed with %s', async (name) => {
      client = await openClient(name, bank.url, 1);
      await breakRestore();
      await client.transactions.transaction((tx) => query(tx, 'UPDATE accounts SET balance = 0 WHERE id = 2'));
      expect(await bank.balances()).toEqual([end === 'commit' ? 0 : 100, 0, 100]);
      expect(warnings).not.toContainEqual(NOT_RESTORED);
    });

    it('causes a warning with a custom client', async () => {
      client = await openClient('Knex', bank.url, 1);
      await breakRestore({ client: client.transactions.client, transaction: client.transactions.transaction, query });
      expect(warnings).toContainEqual(NOT_RESTORED);
    });
  });

  it('causes no warning if the connection of a custom client is lost', async () => {
    client = await openClient('the plain driver', bank.url, 1);
    const custom = { client: client.transactions.client, transaction: client.transactions.transaction, query };
    await expect(run((tx) => query(tx, 'KILL CONNECTION_ID()'), custom)).rejects.toThrow();
    expect(warnings).toEqual([]);
  });

  it.each([
    '/*!40000 ALTER TABLE accounts FORCE */',
    'SET STATEMENT lock_wait_timeout=9 FOR TRUNCATE accounts',
    "SET autocommit='ON'",
  ])('does not commit early with %s', async (sql) => {
    client = await openClient('the plain driver', bank.adminUrl.replace('mariadb:', 'mysql:'), 1);
    await expect(run((tx) => client.write(1, 0).then(() => query(tx, sql)))).rejects.toMatchObject({
      code: 'LOCK_USAGE',
    });
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  if (isSelected('prisma-7')) {
    it("causes a warning if Prisma's own timeout ends the transaction", async () => {
      client = await openClient('Prisma', bank.url, 1);
      const prisma = client.transactions.client as { $transaction(work: unknown, options: object): Promise<unknown> };
      const transaction: TransactionClient['transaction'] = (work) =>
        prisma.$transaction(work, { timeout: 2_500, maxWait: 20_000 });
      const work = (tx: object) => query(tx, 'SELECT SLEEP(3)').then(() => client.write(1, 0));
      await expect(run(work, { ...client.transactions, transaction } as never)).rejects.toThrow();
      expect(warnings).toContainEqual(NOT_RESTORED);
    });
  }

  if (engine === 'mariadb') {
    async function openWith(setting: string): Promise<void> {
      client = await openClient('the plain driver', bank.url, 1);
      await query(client.transactions.client, `SET SESSION ${setting}`);
    }

    it.each(['sql_mode = ORACLE', 'sql_mode = ANSI', 'sql_safe_updates = 1', 'idle_write_transaction_timeout = 600'])(
      'commits with %s, and keeps its settings',
      async (setting) => {
        await openWith(setting);
        const names = "'autocommit', 'tx_read_only', 'sql_mode', 'sql_safe_updates'";
        const sql = `SHOW VARIABLES WHERE Variable_name IN (${names}) OR Variable_name LIKE '%timeout'`;
        const readSettings = async () => ((await query(client.transactions.client, sql)) as unknown[])[0];
        const before = await readSettings();
        await run(() => client.write(1, 0));
        expect([await bank.balances(), await readSettings(), warnings]).toEqual([[0, 100, 100], before, []]);
      },
    );

    it('ends an idle transaction after one lease length, despite idle_write_transaction_timeout', async () => {
      await openWith('idle_write_transaction_timeout = 600');
      const gate = new Gate();
      const idle = createLocker().using('account:1', { lease: '3s' }, (lease) =>
        fencedTransaction(client.transactions, lease, () => client.write(1, 0).then(() => gate.pass())),
      );
      await gate.entered;
      await Promise.allSettled([bank.query('SELECT 1 FROM nestjs_locked_fences FOR UPDATE WAIT 15')]);
      gate.open();
      await expect(idle).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied' });
    });
  }
});
