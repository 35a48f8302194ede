import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule, memory, type Lease } from 'nestjs-locked';
import { fenceEntity } from 'nestjs-locked/typeorm';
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

export declare const lease: Lease;
export declare const client: Client;

/** An imitation of the part of a generated Prisma client that the page uses. */
class PrismaTransaction {
  readonly item = {
    findUnique: (_: object) => Promise.resolve({ stock: 100 }),
    update: (_: object) => Promise.resolve(),
  };

  /** Answers as PostgreSQL does when the fencing check passes. */
  $queryRawUnsafe(sql: string, ..._values: unknown[]): Promise<unknown> {
    const fences = [...sql.matchAll(/\(\d+, '(\w+)', '(\w+)', (\d+)\)/g)];
    const rows = fences.map(([, id, backend, token]) => ({ id, backend, token, txid: '1' }));
    return Promise.resolve(rows.length > 0 ? rows : [{ version: 'PostgreSQL', status: 'committed' }]);
  }
}

export class PrismaService extends PrismaTransaction {
  $transaction<T>(work: (tx: PrismaTransaction) => Promise<T>, _options?: object): Promise<T> {
    return work(this);
  }
}

export const prisma = new PrismaService();

@Module({})
export class PrismaModule {}

@Module({})
export class DatabaseModule {}
