import { inspect } from 'node:util';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import type { useBank } from '../../../../support/fencing/bank.fixture.js';
import type { ServerEngine } from '../../../../support/fencing/rules/rule.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { type OpenSubject, type Query, type Subject, useSubjects } from './subject.js';

type Bank = ReturnType<typeof useBank>;

export const LOCK = 'SELECT id FROM accounts WHERE id = 1 FOR UPDATE';
export const OLD_SNAPSHOT = refusalOf('fencing-old-snapshot');
const READ = 'SELECT balance FROM accounts WHERE id = 1';

/** The caller reads, and another instance then lowers the first balance to 90. */
export async function readBeforeOtherSale(bank: Bank, query: Query): Promise<void> {
  await query('SELECT balance FROM accounts WHERE id = 2');
  await sellElsewhere(bank);
}

async function sellElsewhere(bank: Bank): Promise<void> {
  await bank.query('UPDATE accounts SET balance = 90 WHERE id = 1');
}

/** Lowers the first balance by 1, under its row lock. */
async function sell(query: Query, read = READ, lock = LOCK): Promise<void> {
  await query(lock);
  const [row] = await query(read);
  await query(`UPDATE accounts SET balance = ${Number(row?.['balance']) - 1} WHERE id = 1`);
}

export function describeRowLocks(engine: ServerEngine, bank: Bank, open: OpenSubject, { hasLevels = true } = {}): void {
  describe('an inner transaction that locks a row and then reads', () => {
    const warnings = captureWarnings();
    const start = useSubjects(open);
    const order = ({ query, inner }: Subject, read?: string, lock?: string) =>
      readBeforeOtherSale(bank, query).then(() => inner((own) => sell(own, read, lock)));
    const expectBothSales = async () => expect([await bank.balances(), warnings]).toEqual([[89, 100, 100], []]);

    it('passes if its caller has not read, and lets that caller read afterwards', async () => {
      const { run, inner, query } = await start();
      await run(async () => {
        await query('UPDATE accounts SET balance = 100 WHERE id = 3');
        await sellElsewhere(bank);
        await inner(sell);
        await query(READ);
      });
      await expectBothSales();
    });

    it('passes if the read has FOR UPDATE, and lets its caller read afterwards', async () => {
      const subject = await start();
      await subject.run(() => order(subject, `${READ} FOR UPDATE`).then(() => subject.query(READ)));
      await expectBothSales();
    });

    it('passes if it only writes after the lock, or reads before it', async () => {
      const { run, inner, query } = await start();
      await run(async () => {
        await readBeforeOtherSale(bank, query);
        await inner((own) => own(LOCK).then(() => own('UPDATE accounts SET balance = balance - 1 WHERE id = 1')));
        await inner((own) => own(READ).then(() => sell(own, READ.replace('balance', 'balance + 1 AS balance'))));
      });
      await expectBothSales();
    });

    if (engine === 'postgres') {
      it('passes, because each statement has a new snapshot', async () => {
        const subject = await start();
        await subject.run(() => order(subject));
        await expectBothSales();
      });
      return;
    }

    it.each([
      ['FOR UPDATE', READ, LOCK],
      ['LOCK IN SHARE MODE', READ, LOCK.replace('FOR UPDATE', 'lock in share mode')],
      ['a read that only mentions a lock', `/* FOR UPDATE */ ${READ} AND 'FOR UPDATE' <> ''`, LOCK],
    ])('is refused with %s after its caller has read, even if the error is caught', async (_, read, lock) => {
      const subject = await start();
      const call = subject.run(() => order(subject, read, lock).catch(String));
      await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
      await expect(call).rejects.toThrow(/row lock\. Run the fenced transaction at READ COMMITTED, .* gap locks/);
      expect(await bank.balances()).toEqual([90, 100, 100]);
    });

    it('loses the other sale if `strict` allows the read', async () => {
      const subject = await start(undefined, { strict: { allow: ['fencing-old-snapshot'] } });
      await subject.run(() => order(subject));
      expect(await bank.balances()).toEqual([99, 100, 100]);
      // A call site warns only once, so a later client in the same spec gets no warning.
      for (const warning of warnings) expect(warning).toContain('locked a row in an inner transaction');
    });

    describe("if the server's default is READ COMMITTED", () => {
      beforeEach(() => bank.query('SET GLOBAL TRANSACTION ISOLATION LEVEL READ COMMITTED'));
      afterEach(() => bank.query('SET GLOBAL TRANSACTION ISOLATION LEVEL REPEATABLE READ'));

      it('passes', async () => {
        const subject = await start();
        await subject.run(() => order(subject));
        await expectBothSales();
      });
    });

    if (hasLevels && engine === 'mariadb') {
      describe('with innodb_snapshot_isolation', () => {
        beforeEach(() => bank.query('SET GLOBAL innodb_snapshot_isolation = ON'));
        afterEach(() => bank.query('SET GLOBAL innodb_snapshot_isolation = DEFAULT'));

        it('fails with FOR UPDATE, and passes at READ COMMITTED', async () => {
          const locking = await start();
          const failure = await locking.run(() => order(locking, `${READ} FOR UPDATE`)).catch(inspect);
          expect(failure).toContain('Record has changed since last read');

          await bank.query('UPDATE accounts SET balance = 100');
          const subject = await start('READ COMMITTED');
          await subject.run(() => order(subject));
          await expectBothSales();
        });
      });
    }

    if (hasLevels) {
      it.each([
        ['a subquery', 'SELECT (SELECT balance FROM accounts WHERE id = 1) AS balance FROM accounts WHERE id = 3'],
        ['a CTE', `WITH first AS (${READ} LIMIT 1) SELECT balance FROM first`],
      ])('gets the newest rows in %s at READ COMMITTED', async (_, read) => {
        const subject = await start('READ COMMITTED');
        await subject.run(() => order(subject, read));
        await expectBothSales();
      });

      it.each(['READ COMMITTED', 'SERIALIZABLE'] as const)('passes if the client asks for %s', async (level) => {
        const subject = await start(level);
        await subject.run(() => order(subject));
        await expectBothSales();
      });

      it('is refused if the client asks for REPEATABLE READ', async () => {
        const subject = await start('REPEATABLE READ');
        await expect(subject.run(() => order(subject))).rejects.toMatchObject(OLD_SNAPSHOT);
      });
    }
  });
}
