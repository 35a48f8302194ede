import { jest } from '@jest/globals';
import type { Sequelize, Transaction } from 'sequelize';
import { fencedTransaction } from '../../../../lib/fencing/index.js';
import { ENGINES, listClients, useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';

const WITHDRAW = 'UPDATE accounts SET balance = balance - 10 WHERE id = 1';

describe.each(ENGINES)('the end of a fenced transaction on %s', (engine) => {
  const bank = useBank(engine);
  let client: OpenClient;
  const run = <T>(work: (tx: object) => Promise<T>, transactions = client.transactions): Promise<T> =>
    createLocker().using('account:1', (lease) => fencedTransaction(transactions, lease, work));

  afterEach(async () => {
    jest.restoreAllMocks();
    await client.close();
  });

  it('returns the result if an afterCommit hook of Sequelize throws', async () => {
    const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    client = await openClient('Sequelize', bank.url, 1);
    const result = await run(async (tx) => {
      (tx as Transaction).afterCommit(() => Promise.reject(new Error('no mail')));
      await (client.transactions.client as Sequelize).query(WITHDRAW, { transaction: tx as Transaction });
      return 'done';
    });
    expect([result, await bank.balances()]).toEqual(['done', [90, 100, 100]]);
    expect(warn).toHaveBeenCalledWith(expect.objectContaining({ id: 'sql-error-after-commit' }));
  });

  if (engine === 'postgres') {
    it.each(['SET LOCAL search_path = tenant', 'SET LOCAL ROLE pg_monitor'])('commits after %s', async (sql) => {
      client = await openClient('the plain driver', bank.adminUrl, 1);
      await run(async (tx) => {
        await client.write(1, 70);
        await client.transactions.query(tx, sql);
      });
      expect(await bank.balances()).toEqual([70, 100, 100]);
    });
  } else {
    it.each(listClients(engine))('rejects a write that follows its COMMIT or ROLLBACK, with %s', async (name) => {
      client = await openClient(name, bank.url, 1);
      const late: string[] = [];
      const ended = new Set<object>();
      // Writes after every statement from the end on, as a slower branch of a rejected Promise.all() could.
      const query: OpenClient['transactions']['query'] = async (tx, sql) => {
        const result = await client.transactions.query(tx, sql);
        if (sql === 'COMMIT' || sql === 'ROLLBACK') ended.add(tx);
        if (ended.has(tx))
          late.push(...(await Promise.allSettled([client.transactions.query(tx, WITHDRAW)])).map((r) => r.status));
        return result;
      };
      const transactions = { ...client.transactions, query };
      await expect(run(() => Promise.reject(new Error('declined')), transactions)).rejects.toThrow('declined');
      ended.clear();
      await run(() => client.write(2, 70), transactions);
      await run(() => client.write(3, 70));
      expect(await bank.balances()).toEqual([100, 70, 70]);
      expect(new Set(late)).toEqual(new Set(['rejected']));
    });
  }
});
