import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule, memory } from 'nestjs-locked';
import { fenceEntity } from 'nestjs-locked/typeorm';
import { DataSource, type DataSourceOptions } from 'typeorm';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';

export * from './any.js';
export { Cron, Interval } from '@nestjs/schedule';
export { currentTransaction } from 'nestjs-locked/typeorm';

const options = {
  type: 'better-sqlite3',
  driver: sqliteDriver(),
  database: 'jobs.db',
  entities: [fenceEntity('sqlite')],
  synchronize: true,
} satisfies DataSourceOptions;

const dataSource = await new DataSource(options).initialize();
for (const table of ['invoices', 'orders']) await dataSource.query(`CREATE TABLE IF NOT EXISTS ${table} (id text)`);

/** The imports of the test module in which a snippet's methods run. */
export const imports = [TypeOrmModule.forRoot(options), LockModule.forRoot({ backend: memory() })];

export const settleUntil = (_tick: Date): Promise<void> => Promise.resolve();
