import type { ModuleRef } from '@nestjs/core';
import { LockOptionsError } from '../../core/contract/errors.js';
import { getTick } from '../../core/recipes/once/current-tick.js';
import type { LeaseOrSet } from '../invocation/lock.rule.js';
import { OpenTransactionDetector } from './open-transaction.detector.js';

/** Where the methods with `transaction` get theirs. */
export interface TransactionRunner {
  /** Runs `work` in a fenced transaction of the application's data source of that name. */
  run(dataSource: string, held: LeaseOrSet, work: () => unknown): Promise<unknown>;
  /** @throws LockOptionsError when the application has no such data source; `user` is the method that names it */
  checkDataSource(dataSource: string, user: string): Promise<void>;
  /** Warns of locks that are taken inside of a transaction; `isJoined` is whether the running work holds them already. */
  warnIfInTransaction?(user: string, isJoined: () => boolean): void;
}

/** What is used of 'nestjs-locked/typeorm', spelled out: nobody's compiler needs TypeORM because of it. */
interface Fenced {
  tokenOf(name: string): string | (abstract new (...args: never[]) => object);
  findCurrentTransaction(): unknown;
  fencedTransaction(
    dataSource: never,
    held: LeaseOrSet,
    options: { readonly tick?: Date | undefined },
    work: () => Promise<unknown>,
  ): Promise<unknown>;
}

/** Those of the DataSources that the application provides, as `@nestjs/typeorm` names them. */
export class TypeOrmTransactionRunner implements TransactionRunner {
  readonly detector = new OpenTransactionDetector();
  // TypeORM is loaded when the first method asks for it: most applications have none.
  #fenced: Promise<Fenced> | undefined;

  constructor(private readonly moduleRef: ModuleRef) {}

  async run(dataSource: string, held: LeaseOrSet, work: () => unknown): Promise<unknown> {
    const fenced = await this.#load();
    const tick = getTick(held);
    const options = tick === undefined ? {} : { tick: new Date(tick) };
    return await fenced.fencedTransaction(
      this.#find(fenced, dataSource, '@Locked'),
      held,
      options,
      async () => await work(),
    );
  }

  async checkDataSource(dataSource: string, user: string): Promise<void> {
    this.#find(await this.#load(), dataSource, user);
  }

  warnIfInTransaction(user: string, isJoined: () => boolean): void {
    this.detector.warnIfInTransaction(user, isJoined);
  }

  #load(): Promise<Fenced> {
    return (this.#fenced ??= this.#loadOnce());
  }

  async #loadOnce(): Promise<Fenced> {
    const fenced = await loadFenced();
    this.detector.addProbe(() => fenced.findCurrentTransaction() !== undefined);
    return fenced;
  }

  #find(fenced: Fenced, name: string, user: string): never {
    try {
      return this.moduleRef.get<never>(fenced.tokenOf(name), { strict: false });
    } catch (cause) {
      const message = `of ${user} names the data source '${name}', but the application provides none of that name.`;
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

async function loadFenced(): Promise<Fenced> {
  const { loadTypeOrm, getDataSourceToken: tokenOf } = await import('../../backends/typeorm/load-typeorm.js');
  const { DataSource } = await loadTypeOrm('transaction', 'typeorm');
  const { fencedTransaction } = await import('../../fencing/typeorm/fenced.transaction.js');
  const { findCurrentTransaction } = await import('../../fencing/typeorm/current-transaction.js');
  return { tokenOf: (name) => tokenOf(DataSource, name), findCurrentTransaction, fencedTransaction };
}
