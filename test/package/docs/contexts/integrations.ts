import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule, memory } from 'nestjs-locked';
import { fenceEntity } from 'nestjs-locked/typeorm';
import { Column, DataSource, type DataSourceOptions, Entity, PrimaryColumn } from 'typeorm';
import { from, to } from './any.js';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';

export * from './any.js';

@Entity()
export class Account {
  @PrimaryColumn('varchar')
  id!: string;

  @Column('integer')
  cents!: number;
}

export const cents = 5;

const options = {
  type: 'better-sqlite3',
  driver: sqliteDriver(),
  database: 'bank.db',
  entities: [Account, fenceEntity('sqlite')],
  synchronize: true,
} satisfies DataSourceOptions;

const dataSource = await new DataSource(options).initialize();
await dataSource.manager.save(
  Account,
  [from, to].map((id) => ({ id, cents: 500 })),
);

/** The imports of the test module in which a snippet's methods run. */
export const imports = [TypeOrmModule.forRoot(options), LockModule.forRoot({ backend: memory() })];
