// The first advice for the transactions of other clients than TypeORM and Prisma. See describe-advice.ts.
import type { INestApplicationContext } from '@nestjs/common';
import type { Knex } from 'knex';
import { Pool, type PoolClient } from 'pg';
import { Locked, memory } from 'nestjs-locked';
import { currentTransaction, joinTransactions, pgTransactions, type TransactionClient } from 'nestjs-locked/fencing';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';
import { boot } from '../../../support/nest/application.js';
import { DECLINED } from './application.fixture.js';
import { LOCK_ALL_KEYS, placeOrders } from './describe-advice.js';
import { FencedShop, Shop, STOCK, WALLET, type Work } from './shop.fixture.js';

// With a static import, Jest reports a cycle when nestjs-cls calls `require()` on NestJS.
const { Transactional } = await import('@nestjs-cls/transactional');

class Orders {
  @Transactional()
  async place(work: Work): Promise<void> {
    await work();
  }

  @Locked(['stock', 'wallet'], { transaction: true })
  @Transactional()
  async placeWithAllKeys(work: Work): Promise<void> {
    await work();
  }
}

const bank = useBank('postgres');
let app: INestApplicationContext;
let client: Pick<OpenClient, 'close'>;

async function start(transactions: TransactionClient<object>): Promise<void> {
  app = await boot({ providers: [Shop, FencedShop, Orders] }, { backend: memory(), transactions });
}

async function sell(
  shop: Pick<Shop, 'stock' | 'wallet'>,
  deposit: (id: number) => Promise<unknown>,
  isDeclined = false,
): Promise<void> {
  await shop.stock(() => deposit(STOCK));
  if (isDeclined) throw DECLINED;
  await shop.wallet(() => deposit(WALLET));
}

afterEach(async () => {
  await app.close();
  await client.close();
});

it.each([
  ['plain locks', Shop],
  ['`transaction: true`', FencedShop],
])('pays every order, and keeps nothing of a failed one, with @Transactional() around %s', async (_, services) => {
  const cls = (client = await openClient('Drizzle and nestjs-cls', bank.url, 8));
  await start(cls.transactions);
  const deposit = async (id: number) => await cls.write(id, (await cls.read(id)) + 1);
  const order = (isDeclined = false) => sell(app.get<Shop>(services), deposit, isDeclined);

  await expect(app.get(Orders).place(order)).rejects.toThrow(LOCK_ALL_KEYS);
  await placeOrders((isDeclined) => app.get(Orders).placeWithAllKeys(() => order(isDeclined)));
  expect(await bank.balances()).toEqual([103, 103, 100]);
});

it("does so after a write in the caller's transaction on a joined pool", async () => {
  const pool = joinTransactions(new Pool({ connectionString: bank.url }));
  client = { close: () => pool.end() };
  await start(pgTransactions(pool));

  async function deposit(connection: PoolClient, id: number): Promise<void> {
    const { rows } = await connection.query<{ balance: number }>('SELECT balance FROM accounts WHERE id = $1', [id]);
    await connection.query('UPDATE accounts SET balance = $1 + 1 WHERE id = $2', [rows[0]?.balance, id]);
  }

  async function order(isDeclined = false): Promise<void> {
    const connection = await pool.connect();

    try {
      await connection.query('BEGIN');
      await sell(app.get(FencedShop), (id) => deposit(connection, id), isDeclined);
      await connection.query('COMMIT');
    } catch (error) {
      await connection.query('ROLLBACK');
      throw error;
    } finally {
      connection.release();
    }
  }

  await expect(order()).rejects.toThrow(LOCK_ALL_KEYS);
  await placeOrders((isDeclined) => app.get(FencedShop).allKeys(() => order(isDeclined)));
  expect(await bank.balances()).toEqual([103, 103, 100]);
});

it("does so after a write in the caller's transaction of Knex, which does not join", async () => {
  const { transactions } = (client = await openClient('Knex', bank.url, 8));
  await start(transactions);
  const knex = transactions.client as Knex;
  const shop = app.get(FencedShop);
  const order = (tx: Knex, isDeclined = false) =>
    sell(shop, async (id) => await tx('accounts').where({ id }).increment('balance'), isDeclined);

  // Knex is watched from its first fenced transaction on.
  await shop.stock(() => Promise.resolve());
  await expect(knex.transaction((tx) => order(tx))).rejects.toThrow(
    /back\. If the write is in a caller's transaction, first begin that one with `transaction: true`, on a method that locks all/,
  );
  await placeOrders((isDeclined) => shop.allKeys(() => order(currentTransaction(knex), isDeclined)));
  expect(await bank.balances()).toEqual([103, 103, 100]);
});
