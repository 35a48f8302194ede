import { Logger, type OnApplicationBootstrap } from '@nestjs/common';
import type { ModuleRef } from '@nestjs/core';
import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { getTick } from '../../core/recipes/once/current-tick.js';
import { sleep } from '../../core/util/retry.js';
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
  findFenceTableProblem(dataSource: never): Promise<string | undefined>;
  fencedTransaction(
    dataSource: never,
    held: LeaseOrSet,
    options: { readonly tick?: Date | undefined },
    callback: () => Promise<unknown>,
  ): Promise<unknown>;
}

/** Runs transactions on the application's DataSources, which it finds by the injection tokens of `@nestjs/typeorm`. */
export class TypeOrmTransactionRunner implements TransactionRunner, OnApplicationBootstrap {
  readonly detector = new OpenTransactionDetector();
  // TypeORM is loaded on first use, because most applications do not have it installed.
  #support: Promise<TypeOrmSupport> | undefined;
  /** The names of the methods that use each data source. */
  readonly #methods = new Map<string, Set<string>>();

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
    this.#methods.set(dataSource, (this.#methods.get(dataSource) ?? new Set<string>()).add(usedBy));
  }

  /** Checks the fence tables. This hook follows all `onModuleInit` hooks, in which migrations may run. */
  async onApplicationBootstrap(): Promise<void> {
    const checks = [...this.#methods].map(([dataSource, methods]) =>
      this.#checkFenceTable(dataSource, [...methods].join(', ')),
    );
    // The application's queries may have no timeout, and an unresponsive database must not block the startup.
    const timeout = new AbortController();
    await Promise.race([Promise.all(checks), sleep(OPERATION_TIMEOUT_MS, { signal: timeout.signal })]);
    timeout.abort();
  }

  warnIfInTransaction(usedBy: string, isReentrant: () => boolean): void {
    this.detector.warnIfInTransaction(usedBy, isReentrant);
  }

  async #checkFenceTable(dataSource: string, usedBy: string): Promise<void> {
    const support = await this.#load();
    const problem = await support.findFenceTableProblem(this.#getDataSource(support, dataSource, usedBy));
    if (problem === undefined) return;
    new Logger('nestjs-locked').warn(`Calls of ${usedBy} will fail on the data source '${dataSource}'. ${problem}`);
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
  const { findFenceTableProblem } = await import('../../fencing/typeorm/fence-table.check.js');
  return {
    getDataSourceToken: (name) => getDataSourceToken(DataSource, name),
    findCurrentTransaction,
    findFenceTableProblem,
    fencedTransaction,
  };
}
