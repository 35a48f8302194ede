// Raw SQL with the comments of one dialect, or with several statements in one text.
import type { useBank } from '../../../support/fencing/bank.fixture.js';
import { refusalOf } from '../../../support/refusal-of.js';
import { DECLINED, deposit, useApplication } from './application.fixture.js';
import type { Client, Engine, Transaction } from './clients.fixture.js';
import { EARLY_RELEASE, LOST_TASK, UNCHANGED } from './describe-outer-transactions.js';

const READ = 'SELECT balance FROM accounts WHERE id = 1';
const WRITE = 'UPDATE accounts SET balance = 101 WHERE id = 1';
const APPEND = 'INSERT INTO orders (id) VALUES (1)';

export function describeSqlText(
  engine: Engine,
  bank: ReturnType<typeof useBank>,
  open: (url: string) => Promise<Client>,
): void {
  const isPostgres = engine === 'postgres';
  const setting = isPostgres ? "SET LOCAL lock_timeout = '10s'" : "SET @origin = 'checkout'";

  describe('the SQL text in a plain transaction', () => {
    const app = useApplication(() => open(bank.url));
    const quote = (name: string) => (isPostgres ? `"${name}"` : `\`${name}\``);
    const increment = `UPDATE ${quote('accounts')} SET ${quote('balance')} = ${quote('balance')} + 1 WHERE id = 1`;
    const runLocked = (work: (tx: Transaction) => Promise<unknown>) =>
      app.client.transaction((tx) => app.teller.locked(() => work(tx)));
    const sendLocked = (texts: readonly string[]) =>
      runLocked(async (tx) => {
        for (const sql of texts) await tx.script(sql);
      });

    it('refuses five parallel deposits whose FOR UPDATE is in a comment of this dialect', async () => {
      const read = `${READ} ${isPostgres ? '--' : '# '}FOR UPDATE`;
      const calls = [1, 2, 3, 4, 5].map(() => runLocked((tx) => tx.query(read).then(() => deposit(tx))));
      const results = await Promise.allSettled(calls);

      expect(await bank.balances()).toEqual(UNCHANGED);
      expect(results).toMatchObject(calls.map(() => ({ reason: EARLY_RELEASE })));
    });

    it.each([
      ['a write follows a setting', [READ, `${setting}; ${WRITE}`]],
      ['a write follows a read', [`${READ}; ${WRITE}`]],
      ['a read follows a write', [`${APPEND}; ${READ};`, WRITE]],
    ])('refuses COMMIT if %s in one text', async (_, texts) => {
      await expect(sendLocked(texts)).rejects.toMatchObject(EARLY_RELEASE);
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('refuses the write of once() after a setting', async () => {
      const call = app.client.transaction((tx) => app.locks.once('seed', () => tx.script(`${setting}; ${WRITE}`)));
      await expect(call).rejects.toMatchObject(LOST_TASK);
    });

    it.each([
      ['only writes', [`${setting}; ${APPEND}; ${WRITE};`]],
      ['reads after its last write', [`${setting}; ${WRITE}; ${READ}`]],
      ['reads its own increment', [`${setting}; ${increment}; ${READ}`, APPEND]],
      ['locks a row after a setting', [`${setting}; ${READ} FOR UPDATE; ${WRITE}`]],
      ['locks a row after a write', [`${APPEND}; ${READ} FOR UPDATE`, READ, WRITE]],
      ['has a further write only in a string', [WRITE, READ, `SELECT '; ${APPEND}'`]],
    ])('commits if the holder %s', async (_, texts) => {
      await sendLocked(texts);
      expect(await bank.balances()).toEqual([101, 100, 100]);
    });

    it('commits the write of a refused text once the transaction begins inside the lock', async () => {
      await app.teller.locked(() => app.client.transaction((tx) => tx.script(`${READ}; ${WRITE}`)));
      expect(await bank.balances()).toEqual([101, 100, 100]);
    });
  });

  if (isPostgres) {
    describe('the SQL text of a function', () => {
      const app = useApplication(() => open(bank.adminUrl));

      it('does not count as a write', async () => {
        const create = `CREATE FUNCTION pay() RETURNS void BEGIN ATOMIC ${READ}; ${WRITE}; END`;
        await app.client.transaction((tx) =>
          app.teller.locked(() => tx.script(`${READ}; ${create}; DROP FUNCTION pay`)),
        );
        expect(await bank.balances()).toEqual(UNCHANGED);
      });
    });
  }

  describe('a write after a setting, in a fenced method', () => {
    const app = useApplication(() => open(bank.url), true);
    const text = `${setting}; ${WRITE}`;

    it("is refused on the caller's transaction, where it would survive a rollback", async () => {
      const fail = (tx: Transaction) => tx.script(text).then(() => Promise.reject(DECLINED));
      const error = await app.client.transaction((tx) =>
        app.fencedTeller.fenced(() => fail(tx)).catch((reason: unknown) => reason),
      );

      expect(await bank.balances()).toEqual(UNCHANGED);
      expect(error).toMatchObject(refusalOf('fencing-caller-transaction'));
    });

    it('is refused under a lock that was taken after BEGIN', async () => {
      const call = app.fencedTeller.fenced(() => app.locks.using('inner', () => app.client.pool.script(text)));

      await expect(call).rejects.toMatchObject(refusalOf('fencing-inner-lock'));
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('joins the transaction through the injected client', async () => {
      await app.fencedTeller.fenced(() => app.client.pool.script(text));
      expect(await bank.balances()).toEqual([101, 100, 100]);
    });
  });
}
