// Repositories, query builders and `DataSource.query()` all get their connection from `createQueryRunner()`. This file
// wraps that method on each DataSource that has fenced transactions. For the caller that owns a transaction, it returns a
// joined runner, or a runner of the pool that warns about writes. Other callers pay for one lookup of the async context.

import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { getInheritedScopes, isInsideReentrantCall, listLeases } from '../../../../core/lease/current-lease.js';
import { getCaller } from '../../../../core/util/current-caller.js';
import { warnOnce } from '../../../../core/util/warn.js';
import { warnAtCallSite } from '../../../check/warn-at-call-site.js';
import { intercept } from '../../../../core/util/intercept.js';
import { findTransactionScope } from '../current-transaction.js';
import { writesQueryCache } from '../query-cache.js';
import { isWrite } from '../../../transaction/statements/is-write.js';
import { JoinedRunner } from './joined.runner.js';
import type { JoinedTransaction } from './joined.transaction.js';

const BYPASS =
  'wrote through a repository or the DataSource, outside its fenced transaction. This is unsafe: the write is neither ' +
  'fenced nor rolled back. Set `joinRepositories: true`, or write through currentTransaction(). If it is intended, wrap it in detached().';
const HANDLER_BYPASS =
  'shared its lease with an event handler that wrote outside the fenced transaction. This is unsafe: the write is neither ' +
  'fenced nor rolled back. Write through currentTransaction(), or await emitAsync() with `joinRepositories: true`.';
const AFTER_ROLLBACK =
  'left a task running that wrote although the transaction was rolled back. This is unsafe: the write is stored, and is ' +
  'not fenced. Await every query, use Promise.allSettled() instead of Promise.all(), or start independent work in detached().';

/** By the scope of their transaction. */
const routers = new WeakMap<object, QueryRouter>();
const SAVE_METHODS = ['save', 'remove', 'softRemove', 'recover'];

/** Decides where the queries of one fenced transaction's callback run, including those of the tasks that it starts. */
export class QueryRouter {
  /** Set while the callback runs, with `joinRepositories`. */
  #joined: JoinedTransaction | undefined;
  #phase: 'callback' | 'ending' | 'rolled back' | 'silent' = 'callback';
  #wroteWhileEnding = false;
  /** Differs in an event handler that nobody waits for. */
  readonly #inherited = getInheritedScopes();

  /** @param method The name of the locked method, if there is one. */
  constructor(
    private readonly dataSource: DataSource,
    private readonly method: string | undefined,
  ) {}

  /** Runs the callback. Call it in the scope of the transaction. */
  async run<T>(joined: JoinedTransaction | undefined, work: () => Promise<T>): Promise<T> {
    const scope = findTransactionScope(this.dataSource);
    if (scope) routers.set(scope, this);
    QueryRouter.#install(this.dataSource, joined !== undefined);
    this.#joined = joined;
    try {
      const result = await work();
      joined?.stack.assertComplete();
      return result;
    } finally {
      joined?.stack.end();
      this.#joined = undefined;
      this.#phase = joined ? 'ending' : 'silent';
    }
  }

  end(outcome: 'committed' | 'rolled back'): void {
    this.#phase = this.#phase === 'ending' && outcome === 'rolled back' ? outcome : 'silent';
    if (this.#wroteWhileEnding) this.#reportWrite();
  }

  /** Whether the calling code was started by a running callback with `joinRepositories`. */
  static isJoining(dataSource: DataSource): boolean {
    const scope = findTransactionScope(dataSource);
    const router = scope && routers.get(scope);
    return router !== undefined && router.#joined !== undefined;
  }

  #reportWrite(): void {
    if (this.#phase === 'ending') this.#wroteWhileEnding = true;
    if (this.#phase === 'ending' || this.#phase === 'silent') return;
    const bypass = this.#isOwner() ? BYPASS : HANDLER_BYPASS;
    const problem = this.#phase === 'callback' ? bypass : AFTER_ROLLBACK;
    if (this.method === undefined) warnAtCallSite(`A callback of fencedTransaction() ${problem}`);
    else warnOnce('FENCING', `${this.method} ${problem}`);
  }

  #isOwner(): boolean {
    return this.#inherited === getInheritedScopes();
  }

  /** A handler that shares the lease does not join, because the callback may end in the middle of its writes. */
  #getJoined(): JoinedTransaction | undefined {
    return this.#isOwner() ? this.#joined : undefined;
  }

  /** Returns the router of the transaction that the calling code owns or has owned, or whose lease it shares. */
  static #find(dataSource: DataSource): QueryRouter | undefined {
    const scope = findTransactionScope(dataSource);
    if (!scope || scope.caller !== getCaller()) return undefined;
    const router = routers.get(scope);
    if (!router || router.#isOwner()) return router;
    return scope.leases && listLeases(scope.leases).some(isInsideReentrantCall) ? router : undefined;
  }

  static #install(dataSource: DataSource, joins: boolean): void {
    intercept(dataSource, 'createQueryRunner', (args, create) => {
      const router = QueryRouter.#find(dataSource);
      if (!router) return create(...args);
      return router.#getJoined()?.createRunner() ?? QueryRouter.#watch(dataSource, create(...args) as QueryRunner);
    });
    if (!joins) return;
    // `DataSource.transaction()` calls this method.
    intercept(dataSource.manager, 'transaction', (args, proceed) => {
      const router = QueryRouter.#find(dataSource);
      return (router && router.#getJoined()?.runNested(args)) ?? proceed(...args);
    });
    for (const name of SAVE_METHODS) {
      intercept(Object.getPrototypeOf(dataSource.manager) as object, name, (args, save, manager) => {
        const runner = (manager as EntityManager).queryRunner;
        return runner && JoinedRunner.is(runner) ? JoinedRunner.runSave(runner, () => save(...args)) : save(...args);
      });
    }
  }

  /** Looks for the router on each query, because on SQLite all callers share one runner. */
  static #watch(dataSource: DataSource, runner: QueryRunner): QueryRunner {
    intercept(runner, 'query', (args, send) => {
      const [sql] = args;
      const router = QueryRouter.#find(dataSource);
      if (router && isWrite(String(sql)) && !writesQueryCache(String(sql), dataSource)) router.#reportWrite();
      return send(...args);
    });
    return runner;
  }
}
