// A run must not repeat if anything in it has committed.
import type { INestApplicationContext } from '@nestjs/common';
import { currentLease, Locked, type LockModuleOptions, memory } from 'nestjs-locked';
import { currentTransaction, fencedTransaction, fenceTableDdl, mysql2Transactions } from 'nestjs-locked/fencing';
import * as typeorm from 'nestjs-locked/typeorm';
import { createPool, type Pool } from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { boot } from '../../../support/nest/application.js';
import { toOutcome } from './shop.fixture.js';

type Query = (sql: string) => Promise<unknown>;

const BAD = 'Error: bad item';
/** The fence table of the second client. With the same table, its transaction would wait for that of the run. */
const FENCES = 'other_fences';
const bank = useBank('mariadb', {
  sales: 'CREATE TABLE sales (item char(1))',
  [FENCES]: fenceTableDdl('mariadb', FENCES),
});
const stored = async () =>
  (await bank.query('SELECT item FROM sales ORDER BY item')).map((row) => row['item']).join('');
let app: INestApplicationContext;
let dataSource: DataSource;
let pool: Pool;

class Shop {
  query: Query = (sql) => typeorm.currentTransaction().query(sql);
  during: () => Promise<unknown> = () => Promise.resolve();

  @Locked('item', { transaction: true, batch: 100 })
  async sell(items: readonly string[]): Promise<string[]> {
    for (const item of items) await this.query(`INSERT INTO sales VALUES ('${item}')`);
    await this.during();
    if (items.includes('b')) throw new Error('bad item');
    return [...items];
  }

  @Locked('audit', { transaction: 'other' })
  async audit(): Promise<void> {
    await currentTransaction(pool).query("INSERT INTO sales VALUES ('x')");
  }
}

async function start(transactions: LockModuleOptions['transactions']): Promise<Shop> {
  const providers = [Shop, { provide: DataSource, useValue: dataSource }];
  app = await boot({ providers }, { backend: memory({ singleProcess: true }), strict: true, transactions });
  return app.get(Shop);
}

const sellEach = (shop: Shop) => Promise.all(['a', 'b', 'c'].map((item) => toOutcome(shop.sell([item]))));

beforeAll(() => bank.query('CREATE PROCEDURE commit_early() COMMIT'));
beforeEach(async () => {
  dataSource = await new DataSource({ type: 'mariadb', url: bank.adminUrl }).initialize();
  pool = createPool(bank.adminUrl.replace('mariadb:', 'mysql:'));
});
afterEach(async () => {
  await app.close();
  await Promise.all([dataSource.destroy(), pool.end()]);
});

describe.each(['TypeORM', 'mysql2'])('with %s on MariaDB, a failed run', (client) => {
  async function open(): Promise<Shop> {
    const other = mysql2Transactions(pool);
    const shop = await start(client === 'TypeORM' ? { other } : { default: other, other });
    if (client === 'mysql2') shop.query = (sql) => currentTransaction(pool).query(sql);
    return shop;
  }

  it('repeats after a rollback', async () => {
    expect([await sellEach(await open()), await stored()]).toEqual([[['a'], BAD, ['c']], 'ac']);
  });

  it('does not repeat after a procedure has committed', async () => {
    const shop = await open();
    shop.during = () => shop.query('CALL commit_early()');
    expect([await sellEach(shop), await stored()]).toEqual([[BAD, BAD, BAD], 'abc']);
  });
});

it('refuses a transaction on another database, even if the method catches the error', async () => {
  const shop = await start({ other: mysql2Transactions(pool) });
  shop.during = () => toOutcome(shop.audit());
  await expect(shop.sell(['a'])).rejects.toThrow('cannot commit in a second transaction');
  expect(await stored()).toBe('');
});

it("does not repeat after fencedTransaction() has committed on another database under the run's lease", async () => {
  const other = mysql2Transactions(pool);
  const shop = await start({ other });
  shop.during = () =>
    fencedTransaction(other, currentLease(), { table: FENCES }, (tx) => tx.query("INSERT INTO sales VALUES ('x')"));
  expect([await sellEach(shop), await stored()]).toEqual([[BAD, BAD, BAD], 'x']);
});
