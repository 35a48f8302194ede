// Runs the transactions of "LockService" and "Manual control" on Redis and PostgreSQL.
// lock-a-method.spec.ts runs the other examples of "LockService".
import type { INestApplication, Type } from '@nestjs/common';
import { LockService } from 'nestjs-locked';
import { fencedTransaction } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { allowWarnings } from '../../support/allow-warnings.js';
import { readCodeBlocks } from '../../support/manual.js';
import { DatabaseShop } from './database-shop.js';

const IMPORTS = `
import { Injectable } from '@nestjs/common';
import { formatKey, Locked } from 'nestjs-locked';
import { EntityManager } from 'typeorm';
import { Item } from './item.entity.js';
`;

interface StockService {
  restock(id: number, count: number): Promise<void>;
}

allowWarnings(/^NESTJS_LOCKED_KEY /);

let shop: DatabaseShop;
let app: INestApplication;
let service: StockService;
let dataSource: DataSource;

const query = (sql: string) => shop.postgres.administer((send) => send(sql));
const readItems = () => query('SELECT stock FROM item');

beforeAll(async () => {
  shop = await DatabaseShop.create();
  const [code = ''] = await readCodeBlocks('docs/guides/lock-service.md', 'Use a transaction');
  const { StockService } = await shop.project.importCode<{ StockService: Type<StockService> }>(IMPORTS + code);
  app = await shop.startInstance({ providers: [StockService] });
  service = app.get(StockService);
  dataSource = app.get(DataSource);
}, 120_000);
beforeEach(() => query('UPDATE item SET stock = 3'));
afterAll(async () => {
  await shop.closeInstances();
  await shop.stop();
});

describe('a @Locked method with a key function', () => {
  it('commits its write, fenced by the computed key', async () => {
    await service.restock(1, 2);
    expect(await readItems()).toEqual([{ stock: 5 }]);
    expect(JSON.stringify(await query('TABLE nestjs_locked_fences'))).toContain('"item:1"');
  });

  it('stores nothing if the commit fails', async () => {
    dataSource.subscribers.push({ beforeTransactionCommit: () => Promise.reject(new Error('refused')) });
    await expect(service.restock(1, 2).finally(() => dataSource.subscribers.pop())).rejects.toThrow('refused');
    expect(await readItems()).toEqual([{ stock: 3 }]);
  });
});

describe('fencedTransaction() with a write through a repository', () => {
  const write = () => dataSource.getRepository('Item').increment({ id: 1 }, 'stock', 2);

  it('commits or rolls back the write', async () => {
    const run = (callback: () => Promise<unknown>) =>
      app.get(LockService).using('item:1', (lease) => fencedTransaction(dataSource, lease, callback));

    await run(write);
    await expect(run(() => write().then(() => Promise.reject(new Error('declined'))))).rejects.toThrow('declined');
    expect(await readItems()).toEqual([{ stock: 5 }]);
  });
});
