import { fencedTransaction } from 'nestjs-locked/typeorm';
import { DataSource, type EntitySubscriberInterface } from 'typeorm';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { decline, DECLINED, UNCHANGED } from '../../../../support/fencing/rules/rule.js';

describe.each([
  ['postgres', ['COMMIT', 'COMMIT; ROLLBACK', 'END']],
  ['mariadb', ['COMMIT', 'COMMIT /* ROLLBACK */', 'TRUNCATE drafts']],
] as const)('a rollback subscriber of TypeORM on %s', (type, endings) => {
  const bank = useBank(type, { drafts: 'CREATE TABLE drafts (id int)' });

  async function failWith(subscriber: EntitySubscriberInterface): Promise<void> {
    const source = await new DataSource({ type, url: bank.adminUrl, poolSize: 1 }).initialize();
    try {
      const call = fencedTransaction(source, await createLocker().acquire('key'), async (manager) => {
        await manager.query('UPDATE accounts SET balance = 0');
        source.subscribers.push(subscriber);
        await decline();
      });
      await expect(call).rejects.toBe(DECLINED);
    } finally {
      await source.destroy();
    }
  }

  it.each(endings)('cannot end the transaction with %s', async (sql) => {
    let outcome: unknown;
    await failWith({
      async beforeTransactionRollback({ queryRunner }) {
        outcome = await queryRunner.query(sql).catch((error: unknown) => error);
      },
    });
    expect(await bank.balances()).toEqual(UNCHANGED);
    expect(outcome).toMatchObject({ code: 'LOCK_USAGE' });
  });

  it('may commit a transaction of its own after the rollback', async () => {
    await failWith({
      afterTransactionRollback: ({ manager }) =>
        manager.transaction((tx) => tx.query('INSERT INTO accounts VALUES (4, 0)')),
    });
    expect(await bank.balances()).toEqual([...UNCHANGED, 0]);
  });
});
