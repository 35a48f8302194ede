import { EventEmitter } from 'node:events';
import { fenceEntity } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';

export * from './any.js';
export { fencedTransaction } from 'nestjs-locked/typeorm';
export { defer } from 'rxjs';

export const dataSource = await new DataSource({
  type: 'better-sqlite3',
  driver: sqliteDriver(),
  database: 'architecture.db',
  entities: [fenceEntity('sqlite')],
  synchronize: true,
}).initialize();

export const events = new EventEmitter();
export const txHost = { withTransaction: (work: () => Promise<void>): Promise<void> => work() };

const succeed = (): Promise<void> => Promise.resolve();

export const addItem = succeed;
export const audit = succeed;
export const charge = succeed;
export const recount = succeed;
export const sendMail = succeed;
export const store = succeed;
export const orders = { pay: succeed };
