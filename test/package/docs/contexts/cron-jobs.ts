import { InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
import { LockModule, memory } from 'nestjs-locked';
import { fenceEntity } from 'nestjs-locked/typeorm';
import type { DataSourceOptions, Repository } from 'typeorm';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';
import { Item } from './testing.js';

export * from './any.js';
export { Cron, Interval, ScheduleModule } from '@nestjs/schedule';

const options = {
  type: 'better-sqlite3',
  driver: sqliteDriver(),
  database: 'jobs.db',
  entities: [Item, fenceEntity('sqlite')],
  synchronize: true,
} satisfies DataSourceOptions;

export class SnippetBase {
  @InjectRepository(Item) protected readonly items!: Repository<Item>;

  protected readonly billing = {
    listUnbilled: (): Promise<number[]> => Promise.resolve([1, 2, 3]),
    bill: (_id: number): Promise<void> => Promise.resolve(),
  };
}

export const databaseModules = [TypeOrmModule.forRoot(options), TypeOrmModule.forFeature([Item])];

/** The imports of the test module in which a snippet's methods run. */
export const imports = [...databaseModules, LockModule.forRoot({ backend: memory() })];
