// Runs the code and the advice of the manual's page on the real Prisma 8.
import { resolve } from 'node:path';
import type { Provider, Type } from '@nestjs/common';
import { Locker } from 'nestjs-locked/core';
import { joinTransactions, pgTransactions } from 'nestjs-locked/fencing';
import { postgres } from 'nestjs-locked/postgres';
import pg from 'pg';
import { importCode, replacePassage } from '../../../../package/docs/import-example.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { readCodeBlocks } from '../../../../support/manual.js';
import { boot } from '../../../../support/nest/application.js';
import { Child } from '../../../../support/processes/child.js';
import { createPool } from './prisma-8.fixture.js';

const PAGE = 'docs/integrations/prisma-8.md';
const IMPORTS = `
  import { ConflictException, Inject, Injectable, NotFoundException } from '@nestjs/common';
  import { Locked } from 'nestjs-locked';
  import { contract, postgres } from ${JSON.stringify(resolve('tools/prisma-8/open-prisma.mjs'))};`;

interface Example {
  readonly database: Provider;
  readonly ShopService: Type<{ sell(id: number): Promise<void> }>;
}

const bank = useBank('postgres', { item: 'CREATE TABLE item (id int PRIMARY KEY, stock int NOT NULL)' });
const createBackend = () => postgres({ url: bank.adminUrl, createTable: true });

it('the shop sells its stock in fenced transactions, under `strict`', async () => {
  const blocks = await Promise.all(['Create the client', 'Write the method'].map((name) => readCodeBlocks(PAGE, name)));
  const code = replacePassage(blocks.flat().join('\n'), /^import postgres .*/, IMPORTS);
  const { database, ShopService } = await importCode<Example>(code);
  await bank.query('INSERT INTO item VALUES (1, 3)');

  const pool = joinTransactions(createPool(bank.url));
  const providers = [{ provide: pg.Pool, useValue: pool }, database, ShopService];
  const app = await boot({ providers }, { backend: createBackend(), strict: true, transactions: pgTransactions(pool) });
  const sell = (id: number) =>
    app
      .get(ShopService)
      .sell(id)
      .then(() => 'sold', String);
  const outcomes = await Promise.all([1, 1, 1, 1, 2].map(sell));
  await app.close();
  await pool.end();

  expect(outcomes.sort()).toEqual([
    'ConflictException: Sold out',
    'NotFoundException: Not Found',
    'sold',
    'sold',
    'sold',
  ]);
  // Rows have the same xmin if one transaction has written them.
  const fenced = await bank.query('SELECT stock FROM item, nestjs_locked_fences fence WHERE item.xmin = fence.xmin');
  expect(fenced).toEqual([{ stock: 0 }]);
});

/** Runs in a process of its own, because Prisma does not recognise Node's errors in Jest's sandbox. */
async function planForOurTables(observed: Record<string, string>): Promise<string[]> {
  const child = new Child<string[]>('tools/prisma-8/plan-update.mjs', [bank.adminUrl, JSON.stringify(observed)]);
  const labels = await child.receive();
  await child.stop();
  return labels.filter((label) => label.includes('nestjs_locked'));
}

it('`db update` plans to drop our tables, except those that the contract observes', async () => {
  const locker = new Locker(createBackend());
  await locker.once('create the tables', () => undefined);
  await locker.close();

  const plan = await planForOurTables({ nestjs_locked: 'name', nestjs_locked_fences: 'resource' });
  expect(plan).toEqual([expect.stringMatching(/^Drop table .*nestjs_locked_marks/)]);
}, 120_000);
