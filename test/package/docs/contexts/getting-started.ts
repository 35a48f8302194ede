import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule, memory } from 'nestjs-locked';
import { fenceEntity } from 'nestjs-locked/typeorm';
import { Column, DataSource, type DataSourceOptions, Entity, PrimaryColumn } from 'typeorm';
import { sku } from './any.js';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';

export * from './any.js';

@Entity()
export class Stock {
  @PrimaryColumn('varchar')
  sku!: string;

  @Column('integer')
  remaining!: number;
}

const options = {
  type: 'better-sqlite3',
  driver: sqliteDriver(),
  database: 'quick-start.db',
  entities: [Stock, fenceEntity('sqlite')],
  synchronize: true,
} satisfies DataSourceOptions;

const dataSource = await new DataSource(options).initialize();
await dataSource.manager.save(Stock, { sku, remaining: 5 });

/** The imports of the test module in which a snippet's methods run. */
export const imports = [TypeOrmModule.forRoot(options), LockModule.forRoot({ backend: memory() })];
