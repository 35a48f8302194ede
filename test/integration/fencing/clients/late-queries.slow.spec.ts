import type { Connection } from 'mysql2';
import type { PoolConnection } from 'mysql2/promise';
import { type PoolClient, Query } from 'pg';
import { fencedTransaction } from '../../../../lib/fencing/index.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { ENGINES, useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';
import { Gate } from '../../../support/gate.js';

const LATE = /after its transaction had ended/;
const setBalance = (id: number, balance: string | number) =>
  `UPDATE accounts SET balance = ${balance} WHERE id = ${id}`;
const explain = (error: Error): string => ((error.cause as Error | undefined) ?? error).message;

const warnings = captureWarnings();

describe.each(ENGINES)('a query that is not awaited, on %s', (engine) => {
  const bank = useBank(engine);
  let client: OpenClient;
  const query = async (tx: object, sql: string): Promise<unknown> => await client.transactions.query(tx, sql);
  // By default, a query after COMMIT is refused too, which ../strict.slow.spec.ts shows.
  const run = <T>(work: (tx: object) => Promise<T>, key = 'account:1'): Promise<T> =>
    createLocker({ strict: false }).using(key, (lease) => fencedTransaction(client.transactions, lease, work));

  /** Returns the transaction object of a call that has ended. */
  async function keepTx(outcome: 'commit' | 'rollback'): Promise<object> {
    let kept = {};
    const keeping = run((tx) => {
      kept = tx;
      return outcome === 'commit' ? Promise.resolve() : Promise.reject(new Error('declined'));
    });
    await Promise.allSettled([keeping]);
    return kept;
  }

  afterEach(() => client.close());

  describe.each(['the plain driver', 'Drizzle'])('after the end of the transaction, with %s', (name) => {
    beforeEach(async () => {
      client = await openClient(name, bank.url, 1);
    });

    it("waits for the connection's next call, and cannot abort it or be rolled back with it", async () => {
      const tx = await keepTx('commit');
      const late: Promise<unknown>[] = [];
      await run(async () => {
        await client.write(2, 70);
        late.push(query(tx, 'INSERT INTO accounts VALUES (1, 1)').catch(explain));
        await client.read(2);
      }, 'account:2');
      const declining = run(async () => {
        late.push(query(tx, setBalance(1, 5)));
        await client.read(3);
        throw new Error('declined');
      }, 'account:3');
      await expect(declining).rejects.toThrow('declined');
      expect((await Promise.all(late))[0]).toMatch(/duplicate/i);
      expect(await bank.balances()).toEqual([5, 70, 100]);
    });

    it('is refused after a rollback', async () => {
      expect(await query(await keepTx('rollback'), setBalance(1, 0)).catch(explain)).toMatch(LATE);
      expect(await bank.balances()).toEqual([100, 100, 100]);
    });

    it.each(['BEGIN', 'COMMIT', 'ROLLBACK', 'SAVEPOINT late', "SET NAMES 'utf8'"])(
      'is refused if it is %s',
      async (sql) => {
        expect(await query(await keepTx('commit'), sql).catch(explain)).toMatch(LATE);
      },
    );

    it('keeps its order, although the pool has free connections', async () => {
      await client.close();
      client = await openClient(name, bank.url, 4);
      const tx = await keepTx('commit');
      const digits = [1, 2, 3, 4, 5, 6];
      await Promise.all(digits.map((digit) => query(tx, setBalance(1, `balance * 10 + ${digit}`))));
      expect(await bank.balances()).toEqual([100_123_456, 100, 100]);
    });
  });

  describe('on the connection of the plain driver', () => {
    beforeEach(async () => {
      client = await openClient('the plain driver', bank.url, 1);
    });

    it('keeps the connection until the end of the transaction, although the method has released it', async () => {
      const gate = new Gate();
      const declining = run(async (tx) => {
        await client.write(1, 0);
        (tx as PoolClient).release();
        await gate.pass();
        throw new Error('declined');
      });
      await gate.entered;
      const next = run(() => client.write(2, 70), 'account:2');
      await Promise.race([next, bank.balances().then(() => bank.balances())]);
      gate.open();
      await expect(declining).rejects.toThrow('declined');
      await next;
      expect(await bank.balances()).toEqual([100, 70, 100]);
    });

    it("keeps the method's changes to the connection object from its next user", async () => {
      await run((tx) => Promise.resolve(Object.assign(tx, { query: () => Promise.reject(new Error('patched')) })));
      await client.transactions.transaction((tx) => query(tx, setBalance(1, 70)));
      expect(await bank.balances()).toEqual([70, 100, 100]);
    });

    if (engine === 'postgres') {
      it('reports a late query to its callback, and warns', async () => {
        const tx = (await keepTx('commit')) as PoolClient;
        const rowCount = await new Promise((resolve, reject) => {
          tx.query(setBalance(1, '$1'), [5], (error: Error | null, result) =>
            error ? reject(error) : resolve(result.rowCount),
          );
        });
        expect([rowCount, await bank.balances()]).toEqual([1, [5, 100, 100]]);
        expect(warnings).toEqual([
          expect.stringMatching(/^NESTJS_LOCKED_FENCING A query ran after.*late-queries\.slow\.spec/),
        ]);
      });

      it('refuses a late cursor', async () => {
        const tx = (await keepTx('commit')) as PoolClient;
        const error = await new Promise((resolve) =>
          tx.query(new Query('SELECT 1')).on('error', resolve).on('end', resolve),
        );
        expect(String(error)).toMatch(LATE);
      });
    } else {
      it('refuses a prepared statement and the callback API after a rollback', async () => {
        const uses: (() => unknown)[] = [];
        const declining = run(async (tx) => {
          const statement = await (tx as PoolConnection).prepare(setBalance(1, '?'));
          await statement.execute([70]);
          expect(await client.read(1)).toBe(70);
          const { connection } = tx as PoolConnection;
          uses.push(
            () => statement.execute([0]),
            () => connection.query(setBalance(1, 0)),
          );
          throw new Error('declined');
        });
        await expect(declining).rejects.toThrow('declined');
        for (const use of uses) await expect(Promise.resolve().then(use)).rejects.toThrow(LATE);
        expect(await bank.balances()).toEqual([100, 100, 100]);
      });

      it.each([
        ['commit', null, 5],
        ['rollback', expect.objectContaining({ code: 'LOCK_USAGE' }), 100],
      ] as const)('reports a late query to its callback after a %s', async (outcome, error, balance) => {
        const { connection } = (await keepTx(outcome)) as { connection: Connection };
        expect(await new Promise((resolve) => connection.query(setBalance(1, 5), resolve))).toEqual(error);
        expect(await bank.balances()).toEqual([balance, 100, 100]);
      });

      it("does not let a late destroy() close the next call's connection", async () => {
        const tx = (await keepTx('commit')) as PoolConnection;
        await run(async () => {
          tx.destroy();
          await client.write(2, 70);
        });
        expect(await bank.balances()).toEqual([100, 70, 100]);
      });
    }
  });
});
