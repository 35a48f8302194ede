// `strict`, and the fields of a warning. The mistake is always a write under a lock that is taken after BEGIN.
import { deepEqual, rejects } from 'node:assert/strict';
import { Injectable } from '@nestjs/common';
import { Locked, Locker, LockService, LockUsageError, memory } from 'nestjs-locked';
import { fencedTransaction, joinTransactions, pgTransactions } from 'nestjs-locked/fencing';
import { Pool } from 'pg';
import { collectWarnings, MEMORY_URL, POSTGRES_URL, startApp } from './support.js';

const ID = 'fencing-inner-lock';
const INSERT = 'INSERT INTO strict_sale VALUES ($1)';
const isRefusal = (error: unknown): boolean => error instanceof LockUsageError && error.message.includes(ID);

@Injectable()
class Sales {
  constructor(
    private readonly pool: Pool,
    private readonly locks: LockService,
  ) {}

  @Locked('shop', { transaction: true })
  async sell(item: number): Promise<void> {
    await this.locks.using('sales', () => this.pool.query(INSERT, [item]));
  }

  @Locked('outlet', { backend: 'outlet', transaction: true })
  async sellInOutlet(item: number): Promise<void> {
    await this.locks.using('sales', () => this.pool.query(INSERT, [item]));
  }
}

export async function useStrict(): Promise<void> {
  const pool = joinTransactions(new Pool({ connectionString: POSTGRES_URL, connectionTimeoutMillis: 10_000 }));
  await pool.query('CREATE TABLE strict_sale (item integer)');

  await useInModule(pool);
  await useInLocker(pool);
  deepEqual((await pool.query('SELECT item FROM strict_sale')).rows, [{ item: 2 }]);
  await pool.end();
}

async function useInModule(pool: Pool): Promise<void> {
  const backends = { default: MEMORY_URL, outlet: { backend: MEMORY_URL, strict: { allow: [ID] } } };
  const app = await startApp(
    { backends, transactions: pgTransactions(pool) },
    { providers: [Sales, { provide: Pool, useValue: pool }] },
  );

  await rejects(app.get(Sales).sell(1), isRefusal);
  deepEqual(await collectWarnings(() => app.get(Sales).sellInOutlet(2)), [
    { name: 'LockWarning', id: ID, unsafe: true },
  ]);
  await app.close();
}

async function useInLocker(pool: Pool): Promise<void> {
  const locks = new Locker(memory({ singleProcess: true }));
  const write = () => locks.using('inner', () => pool.query(INSERT, [3]));
  await rejects(
    locks.using('outer', (lease) => fencedTransaction(pgTransactions(pool), lease, write)),
    isRefusal,
  );
  await locks.close();
}
