import type { ModuleRef } from '@nestjs/core';
import type { LeaseOrSet } from '../metadata/lock.rule.js';
import type { LockModuleOptions } from './lock.options.js';
import type { OpenTransactionDetector } from './open-transaction.detector.js';

/** A database that the `transaction` option can name. */
export interface TransactionSource {
  run(held: LeaseOrSet, tick: Date | undefined, callback: () => Promise<unknown>, usedBy?: string): Promise<unknown>;
  /** Whether the queries of this client join its transactions by themselves. */
  joins?(client: unknown): boolean;
  /** Returns why its transactions will fail, if that can be known in advance. */
  findProblem(): Promise<string | undefined>;
}

/**
 * Finds a DataSource by the injection token of `@nestjs/typeorm`. TypeORM is loaded only now, because most applications
 * do not have it installed.
 */
export async function findTypeOrmDataSource(
  moduleRef: ModuleRef,
  name: string,
  { mysqlIdleTimeout, joinRepositories }: LockModuleOptions,
  detector: OpenTransactionDetector,
): Promise<TransactionSource> {
  const { loadTypeOrm, getDataSourceToken } = await import('../../backends/typeorm/load-typeorm.js');
  const { DataSource } = await loadTypeOrm('transaction', 'typeorm');
  const { fencedTransaction } = await import('../../fencing/clients/typeorm/fenced.transaction.js');
  const { findCurrentTransaction } = await import('../../fencing/clients/typeorm/current-transaction.js');
  const { findFenceTableProblem } = await import('../../fencing/clients/typeorm/fence-table.check.js');
  const dataSource = moduleRef.get<never>(getDataSourceToken(DataSource, name), { strict: false });
  detector.addProbe(() => findCurrentTransaction() !== undefined);
  return {
    run: (held, tick, callback) =>
      fencedTransaction(dataSource, held, { tick, mysqlIdleTimeout, joinRepositories }, callback),
    joins: (client) => joinRepositories === true && client === Reflect.get(dataSource, 'manager'),
    findProblem: () => findFenceTableProblem(dataSource),
  };
}
