// Runs the examples of "A lock inside your own transaction".
import type { INestApplicationContext, Type } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { useBank } from '../../support/fencing/bank.fixture.js';
import { readCodeBlocks } from '../../support/manual.js';
import { boot } from '../../support/nest/application.js';
import { importCode } from './import-example.js';

interface Orders {
  place(itemId: number, userId: number, price: number): Promise<void>;
}

interface Accounts {
  deposit(id: number, amount: number): Promise<void>;
}

const bank = useBank('postgres', {
  items: 'CREATE TABLE items (id int PRIMARY KEY, stock int NOT NULL)',
  wallets: 'CREATE TABLE wallets (id int PRIMARY KEY, balance int NOT NULL)',
});
let dataSource: DataSource;
let app: INestApplicationContext;

async function startService<Service>(heading: string, name: string): Promise<Service> {
  const [code] = await readCodeBlocks('docs/reference/outer-transactions.md', heading);
  const service = (await importCode<Record<string, Type<Service>>>(String(code)))[name] as Type<Service>;
  dataSource = await new DataSource({ type: 'postgres', url: bank.url }).initialize();
  app = await boot({ providers: [service, { provide: DataSource, useValue: dataSource }] });
  return app.get<Service>(service);
}

afterEach(async () => {
  await app.close();
  await dataSource.destroy();
});

it('pays every order, and keeps no item for a failed one', async () => {
  const orders = await startService<Orders>('A lock inside your own transaction', 'OrdersService');
  await bank.query('INSERT INTO items VALUES (1, 10)');
  await bank.query('INSERT INTO wallets VALUES (1, 30)');

  const results = await Promise.allSettled([1, 2, 3, 4, 5].map(() => orders.place(1, 1, 10)));
  const failure = { reason: { message: 'Not enough money' } };
  expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([failure, failure]);
  expect(await bank.query('SELECT stock, balance FROM items, wallets')).toEqual([{ stock: 7, balance: 0 }]);
});

it('stores five parallel deposits', async () => {
  const accounts = await startService<Accounts>('Without fencing', 'AccountsService');
  await Promise.all([1, 2, 3, 4, 5].map((amount) => accounts.deposit(1, amount)));
  expect(await bank.balances()).toEqual([115, 100, 100]);
});
