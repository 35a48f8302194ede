import { createPool, type PoolConnection } from 'mysql2/promise';
import type { Lease, LeaseSet } from 'nestjs-locked/core';
import { fencedTransaction, mysql2Transactions, pgTransactions } from 'nestjs-locked/fencing';
import { fencedTransaction as fencedTypeormTransaction } from 'nestjs-locked/typeorm';
import pg from 'pg';
import { DataSource, type EntityManager } from 'typeorm';
import { detectEngine } from '../drivers/database.js';
import type { Statement } from '../drivers/database.types.js';

/** Runs a statement whose placeholders are in the server's syntax, and returns the driver's result. */
export type Run = (statement: Statement, values?: (number | string)[]) => Promise<unknown>;
type Work = (run: Run) => Promise<unknown>;

/** A database client of an application, with its default settings. */
export interface Client {
  /** @param afterCommit runs on the transaction's connection */
  plain(work: Work, afterCommit?: Work): Promise<unknown>;
  fenced(lease: Lease | LeaseSet, work: Work): Promise<unknown>;
  close(): Promise<void>;
}

export type ClientName = 'TypeORM' | 'pool';

export async function openClient(name: ClientName, url: string): Promise<Client> {
  if (name === 'TypeORM') return await openTypeorm(url);
  return detectEngine(url) === 'postgres' ? openPgPool(url) : openMysql2Pool(url);
}

async function openTypeorm(url: string): Promise<Client> {
  const dataSource = await new DataSource({ type: detectEngine(url), url }).initialize();
  const bind = (work: Work) => (manager: EntityManager) => work(({ text }, values) => manager.query(text, values));
  return {
    plain: async (work, afterCommit) => {
      const runner = dataSource.createQueryRunner();
      await runner.manager.transaction(bind(work));
      if (afterCommit) await bind(afterCommit)(runner.manager);
      await runner.release();
    },
    fenced: (lease, work) => fencedTypeormTransaction(dataSource, lease, bind(work)),
    close: () => dataSource.destroy(),
  };
}

function openPgPool(url: string): Client {
  const pool = new pg.Pool({ connectionString: url });
  const transactions = pgTransactions(pool);
  const bind = (work: Work) => (tx: pg.PoolClient) =>
    work((statement, values = []) => tx.query({ ...statement, values }));
  return {
    plain: async (work, after) => await runPlain(await pool.connect(), bind(work), after && bind(after)),
    fenced: (lease, work) => fencedTransaction(transactions, lease, bind(work)),
    close: () => pool.end(),
  };
}

function openMysql2Pool(url: string): Client {
  const pool = createPool(url);
  const transactions = mysql2Transactions(pool);
  const bind = (work: Work) => (tx: PoolConnection) =>
    work(async ({ text }, values = []) => (await tx.execute(text, values))[0]);
  return {
    plain: async (work, after) => await runPlain(await pool.getConnection(), bind(work), after && bind(after)),
    fenced: (lease, work) => fencedTransaction(transactions, lease, bind(work)),
    close: () => pool.end(),
  };
}

/** There is no rollback, because an error ends the process. */
async function runPlain<Tx extends { query(sql: string): Promise<unknown>; release(): void }>(
  tx: Tx,
  work: (tx: Tx) => Promise<unknown>,
  afterCommit?: typeof work,
): Promise<void> {
  await tx.query('BEGIN');
  await work(tx);
  await tx.query('COMMIT');
  await afterCommit?.(tx);
  tx.release();
}
