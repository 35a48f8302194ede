import { createConnection, type ResultSetHeader } from 'mysql2/promise';
import { MongoClient } from 'mongodb';
import { type FenceExecutor, fenceTableDdl, type FencingToken, guard, type SqlEngine } from 'nestjs-locked/fencing';
import { Client } from 'pg';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';

interface Connection {
  readonly engine: SqlEngine;
  readonly execute: FenceExecutor;
  close(): unknown;
}

/** Creates the fence table, which MongoDB does not need. */
export async function createFenceTable(url: string): Promise<void> {
  if (url.startsWith('mongodb:')) return;
  await inSqlTransaction(url, ({ engine, execute }) => execute(fenceTableDdl(engine), []));
}

/** Commits a transaction that consists of the fencing check. */
export async function commitFenced(url: string, fence: FencingToken, options: { tick?: Date } = {}): Promise<void> {
  if (url.startsWith('mongodb:')) await commitOnMongodb(url, fence, options);
  else await inSqlTransaction(url, ({ engine, execute }) => guard(fence, execute, { engine, ...options }));
}

async function commitOnMongodb(url: string, fence: FencingToken, options: { tick?: Date }): Promise<void> {
  const mongodb = await import('nestjs-locked/mongodb');
  const client = new MongoClient(url);

  try {
    await client.withSession((session) =>
      session.withTransaction(() => mongodb.guard(fence, client.db(), session, options)),
    );
  } finally {
    await client.close();
  }
}

async function inSqlTransaction(url: string, work: (connection: Connection) => Promise<unknown>): Promise<void> {
  const connection = await connect(url);
  await connection.execute('BEGIN', []);

  try {
    await work(connection);
    await connection.execute('COMMIT', []);
  } catch (error) {
    await connection.execute('ROLLBACK', []);
    throw error;
  } finally {
    await connection.close();
  }
}

async function connect(url: string): Promise<Connection> {
  if (url.startsWith('sqlite:')) {
    const database = new (sqliteDriver())(url.slice('sqlite:'.length));
    return {
      engine: 'sqlite',
      execute: (sql, params) => Promise.resolve(database.prepare(sql).run(params).changes),
      close: () => database.close(),
    };
  }

  if (url.startsWith('postgres:')) {
    const client = new Client(url);
    await client.connect();
    return {
      engine: 'postgres',
      execute: async (sql, params) => (await client.query(sql, params)).rowCount,
      close: () => client.end(),
    };
  }

  const connection = await createConnection(url);
  return {
    engine: 'mariadb',
    execute: async (sql, params) => (await connection.query<ResultSetHeader>(sql, params))[0].affectedRows,
    close: () => connection.end(),
  };
}
