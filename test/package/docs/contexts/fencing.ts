import { Module } from '@nestjs/common';
import type { Lease } from 'nestjs-locked';
import type { Client, Pool } from 'pg';

export * from './any.js';

export declare const lease: Lease;
export declare const client: Client;
export declare const pool: Pool;
export declare const contract: object;

/** An imitation of the part of a generated Prisma client that the page uses. */
class PrismaTransaction {
  readonly item = {
    findUnique: (_: object) => Promise.resolve({ id: 1, stock: 100 }),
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
