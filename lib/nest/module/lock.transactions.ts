import type { ModuleRef } from '@nestjs/core';
import { LockOptionsError } from '../../core/contract/errors.js';
import { getTick } from '../../core/recipes/once/current-tick.js';
import type { LeaseOrSet } from '../invocation/lock.rule.js';
import { OpenTransactionDetector } from './open-transaction.detector.js';

/** Provides the transactions for `@Locked` methods that use the `transaction` option. */
export interface TransactionRunner {
  /** Runs `callback` in a fenced transaction on the named data source. */
  run(dataSource: string, held: LeaseOrSet, callback: () => unknown): Promise<unknown>;
  /** @throws LockOptionsError if the application has no such data source. The message names the method `usedBy`. */
  checkDataSource(dataSource: string, usedBy: string): Promise<void>;
  /**
   * Warns if the method `usedBy` acquires its lock inside an open transaction, unless the caller already holds that
   * lock.
   */
  warnIfInTransaction?(usedBy: string, isReentrant: () => boolean): void;
}

/**
 * The functions needed from 'nestjs-locked/typeorm'. They are declared here so that applications compile without
 * TypeORM's types.
 */
interface TypeOrmSupport {
  getDataSourceToken(name: string): string | (abstract new (...args: never[]) => object);
  findCurrentTransaction(): unknown;
  fencedTransaction(
    dataSource: never,
    held: LeaseOrSet,
    options: { readonly tick?: Date | undefined },
    callback: () => Promise<unknown>,
  ): Promise<unknown>;
}

/** Runs transactions on the application's DataSources, which it finds by the injection tokens of `@nestjs/typeorm`. */
export class TypeOrmTransactionRunner implements TransactionRunner {
  readonly detector = new OpenTransactionDetector();
  // TypeORM is loaded on first use, because most applications do not have it installed.
  #support: Promise<TypeOrmSupport> | undefined;

  constructor(private readonly moduleRef: ModuleRef) {}

  async run(dataSource: string, held: LeaseOrSet, callback: () => unknown): Promise<unknown> {
    const support = await this.#load();
    const tick = getTick(held);
    const options = tick === undefined ? {} : { tick: new Date(tick) };
    return await support.fencedTransaction(
      this.#getDataSource(support, dataSource, '@Locked'),
      held,
      options,
      async () => await callback(),
    );
  }

  async checkDataSource(dataSource: string, usedBy: string): Promise<void> {
    this.#getDataSource(await this.#load(), dataSource, usedBy);
  }

  warnIfInTransaction(usedBy: string, isReentrant: () => boolean): void {
    this.detector.warnIfInTransaction(usedBy, isReentrant);
  }

  #load(): Promise<TypeOrmSupport> {
    return (this.#support ??= this.#loadOnce());
  }

  async #loadOnce(): Promise<TypeOrmSupport> {
    const support = await loadTypeOrmSupport();
    this.detector.addProbe(() => support.findCurrentTransaction() !== undefined);
    return support;
  }

  #getDataSource(support: TypeOrmSupport, name: string, usedBy: string): never {
    try {
      return this.moduleRef.get<never>(support.getDataSourceToken(name), { strict: false });
    } catch (cause) {
      const message = `of ${usedBy} refers to the data source '${name}', which the application does not provide.`;
      throw new LockOptionsError(
        'transaction',
        `${message} Import TypeOrmModule.forRoot({ name }) for it, or correct the name.`,
        {
          cause,
        },
      );
    }
  }
}

async function loadTypeOrmSupport(): Promise<TypeOrmSupport> {
  const { loadTypeOrm, getDataSourceToken } = await import('../../backends/typeorm/load-typeorm.js');
  const { DataSource } = await loadTypeOrm('transaction', 'typeorm');
  const { fencedTransaction } = await import('../../fencing/typeorm/fenced.transaction.js');
  const { findCurrentTransaction } = await import('../../fencing/typeorm/current-transaction.js');
  return {
    getDataSourceToken: (name) => getDataSourceToken(DataSource, name),
    findCurrentTransaction,
    fencedTransaction,
  };
}
