// Methods with `transaction: true` on a joined pool: nested calls, `afterCommit()` and `batch`.
import { deepEqual, ok, rejects } from 'node:assert/strict';
import { Injectable } from '@nestjs/common';
import { afterCommit, formatKey, Locked, LockUsageError } from 'nestjs-locked';
import { currentTransaction, joinTransactions, pgTransactions } from 'nestjs-locked/fencing';
import { Pool } from 'pg';
import { MEMORY_URL, POSTGRES_URL, startApp } from './support.js';

const BARRED_BUYER = 13;

@Injectable()
class Shop {
  readonly events: string[] = [];
  readonly committedRuns: number[][] = [];

  constructor(private readonly pool: Pool) {}

  @Locked((items: number[]) => items.map((item) => formatKey`item:${item}`), { transaction: true })
  async place(items: number[], isPaid: boolean): Promise<void> {
    for (const item of items) await this.sell(item);
    if (!isPaid) throw new Error('Not paid.');
    this.events.push('placed');
  }

  @Locked('item:<item>', { transaction: true, maxHold: '30s' })
  async sell(item: number): Promise<void> {
    await currentTransaction(this.pool).query('INSERT INTO sale VALUES ($1)', [item]);
    afterCommit(() => this.events.push(`sold ${item}`));
  }

  @Locked('bundle', { transaction: true })
  async sellWithoutKey(item: number): Promise<void> {
    await this.sell(item);
  }

  @Locked('concert:<id>', { transaction: true, batch: 4, wait: '1m' })
  async sellTickets(id: number, buyers: readonly number[]): Promise<string[]> {
    await this.pool.query('INSERT INTO ticket SELECT $1, unnest($2::integer[])', [id, buyers]);
    if (buyers.includes(BARRED_BUYER)) throw new Error('The buyer is barred.');
    afterCommit(() => this.committedRuns.push([...buyers]));
    return buyers.map((buyer) => `sold to ${buyer}`);
  }
}

export async function useTransactions(): Promise<void> {
  const pool = joinTransactions(new Pool({ connectionString: POSTGRES_URL, connectionTimeoutMillis: 10_000 }));
  await pool.query('CREATE TABLE sale (item integer); CREATE TABLE ticket (concert integer, buyer integer)');
  const app = await startApp(
    { backend: MEMORY_URL, transactions: pgTransactions(pool), strict: true },
    { providers: [Shop, { provide: Pool, useValue: pool }] },
  );

  await useNestedCalls(app.get(Shop), pool);
  await useBatches(app.get(Shop), pool);
  await app.close();
  await pool.end();
}

async function useNestedCalls(shop: Shop, pool: Pool): Promise<void> {
  await shop.place([1, 2], true);
  await rejects(shop.place([3, 4], false), /Not paid/);
  await rejects(shop.sellWithoutKey(5), LockUsageError);

  deepEqual((await pool.query('SELECT item FROM sale ORDER BY item')).rows, [{ item: 1 }, { item: 2 }]);
  deepEqual(shop.events, ['placed', 'sold 1', 'sold 2']);
}

async function useBatches(shop: Shop, pool: Pool): Promise<void> {
  const lists = [[1], [2, 3], [BARRED_BUYER], [4], [5], [6]];
  deepEqual(await Promise.all(lists.map((buyers) => shop.sellTickets(7, buyers).catch(String))), [
    ['sold to 1'],
    ['sold to 2', 'sold to 3'],
    'Error: The buyer is barred.',
    ['sold to 4'],
    ['sold to 5'],
    ['sold to 6'],
  ]);
  ok(shop.committedRuns.length < 5, 'Some calls share a run.');
  ok(shop.committedRuns.every((buyers) => buyers.length <= 4));

  const { rows } = await pool.query('SELECT array_agg(buyer ORDER BY buyer) AS buyers FROM ticket');
  deepEqual(rows, [{ buyers: [1, 2, 3, 4, 5, 6] }]);
}
