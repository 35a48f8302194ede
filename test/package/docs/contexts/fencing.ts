import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule, memory, type Lease } from 'nestjs-locked';
import { fenceEntity } from 'nestjs-locked/typeorm';
import type { EntityManager } from '@mikro-orm/postgresql';
import type { NodePgDatabase } from 'drizzle-orm/node-postgres';
import type { Knex } from 'knex';
import type { Connection } from 'mysql2/promise';
import type { Client } from 'pg';
import { Column, DataSource, type DataSourceOptions, Entity, PrimaryColumn } from 'typeorm';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';

export * from './any.js';

@Entity()
export class Stock {
  @PrimaryColumn('varchar')
  sku!: string;

  @Column('integer')
  remaining!: number;

  @Column('bigint', { nullable: true })
  fence!: string | null;
}

const options = {
  type: 'better-sqlite3',
  driver: sqliteDriver(),
  database: 'shop.db',
  entities: [Stock, fenceEntity('sqlite')],
  synchronize: true,
} satisfies DataSourceOptions;

export const dataSource = await new DataSource(options).initialize();
await dataSource.manager.save(Stock, { sku: 'lamp', remaining: 5 });

/** The imports of the test module in which a snippet's methods run. */
export const imports = [TypeOrmModule.forRoot(options), LockModule.forRoot({ backend: memory() })];

/** A stub of the decorator from typeorm-transactional. */
export const Transactional = (): MethodDecorator => () => undefined;

export declare const lease: Lease;
export declare const client: Client;
export declare const connection: Connection;
export declare const knex: Knex;
export declare const execute: (sql: string, params: string[]) => Promise<number>;

/** The part of Prisma's API that the page uses. */
interface PrismaTransaction {
  $executeRawUnsafe(sql: string, ...params: unknown[]): Promise<number>;
}
export declare const prisma: { $transaction<T>(work: (tx: PrismaTransaction) => Promise<T>): Promise<T> };

export declare const db: NodePgDatabase;
export declare const em: EntityManager;
