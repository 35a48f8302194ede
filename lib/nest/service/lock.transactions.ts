import type { OnApplicationBootstrap } from '@nestjs/common';
import type { ModuleRef } from '@nestjs/core';
import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { LockOptionsError, LockUsageError } from '../../core/contract/errors.js';
import { parseBoolean } from '../../core/contract/option-checks.js';
import { getTick } from '../../core/recipes/once/current-tick.js';
import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { withTimeout } from '../../core/time/watchdog.js';
import { adaptClient } from '../../fencing/clients/adapt-client.js';
import { joinsTransactionsOf } from '../../fencing/clients/join-transactions.js';
import { findInjectedManager } from '../../fencing/clients/mikro-orm/mikro-orm.injected.js';
import {
  isMikroOrmManager,
  type RequestManager,
  runWithManager,
} from '../../fencing/clients/mikro-orm/mikro-orm.request.js';
import { hasOwnSettings, watchFilters } from '../../fencing/clients/mikro-orm/mikro-orm.settings.js';
import { findHostProblem } from '../../fencing/clients/nestjs-cls/cls.host.js';
import { trackTransactions, type TransactionSource } from '../../fencing/clients/providers.js';
import { fencedTransaction } from '../../fencing/fenced-transaction.js';
import { getHooks } from '../../fencing/transaction/client/client-adapter.js';
import { clientScopes } from '../../fencing/transaction/scope/current-transaction.js';
import { findFenceTableProblem } from '../../fencing/transaction/dialect/startup-check.js';
import { type AnyTransactionClient, isTransactionClient } from '../../fencing/transaction/client/transaction-client.js';
import type { TransactionTarget } from '../../fencing/transaction/scope/unit-of-work.js';
import { UsageCheck } from '../../fencing/transaction/scope/usage.check.js';
import type { LeaseOrSet } from '../metadata/lock.rule.js';
import type { LockModuleOptions } from './lock.options.js';
import { OpenTransactionDetector } from './open-transaction.detector.js';
import { ScopedProviders } from './scoped-providers.js';
import { logWarning } from './log-warning.js';
import { getFindings, type StrictMode } from '../../core/diagnostics/strict-mode.js';
import { ROW_SECURITY_MESSAGE } from '../../fencing/check/fence.diagnosis.js';

/** Provides the transactions for `@Locked` methods that use the `transaction` option. */
export interface TransactionRunner {
  /**
   * Runs `callback` in a fenced transaction on the named data source.
   *
   * @param instance The object whose method is called.
   * @param usedBy The name of that method.
   */
  run(
    dataSource: string,
    held: LeaseOrSet,
    callback: () => Promise<unknown>,
    instance?: unknown,
    usedBy?: string,
  ): Promise<unknown>;
  getTarget(dataSource: string, usedBy: string): Promise<TransactionTarget>;
  /** @throws LockOptionsError if the application has no such data source. The message names the method `usedBy`. */
  checkDataSource(dataSource: string, usedBy: string, strict?: StrictMode): Promise<void>;
  /**
   * Warns if the method `usedBy` acquires its lock inside an open transaction, unless the caller already holds that
   * lock.
   */
  warnIfInTransaction?(usedBy: string, isReentrant: () => boolean): void;
  /** Whether the calling code is in a transaction of any client, as far as that can be detected. */
  isInTransaction?(): boolean;
  /** @throws LockUsageError if the caller's transaction would have settings that one in another async context lacks */
  assertSharedContext?(dataSource: string, usedBy: string): void;
  /** Whether the transactions are only pretended. */
  readonly isFake?: boolean;
}

/** Runs transactions on the clients in the `transactions` option, and on the application's TypeORM DataSources. */
export class ApplicationTransactionRunner implements TransactionRunner, OnApplicationBootstrap {
  readonly detector = new OpenTransactionDetector();
  readonly #sources = new Map<string, TransactionSource>();
  readonly #mikroOrmManagers = new Map<string, RequestManager>();
  readonly #scopedProviders: ScopedProviders;
  /** The names of the methods that use each data source. */
  readonly #methods = new Map<string, Set<string>>();
  readonly #strictUses: { source: TransactionSource; strict: StrictMode }[] = [];

  /** @throws LockOptionsError if an option is invalid */
  constructor(
    private readonly moduleRef: ModuleRef,
    private readonly options: LockModuleOptions,
  ) {
    parseBoolean('mysqlIdleTimeout', options.mysqlIdleTimeout ?? false);
    parseBoolean('joinRepositories', options.joinRepositories ?? false);
    this.#scopedProviders = new ScopedProviders(moduleRef);
    this.detector.addProbe(() => clientScopes.findOpen() !== undefined);
    for (const [name, client] of parseClients(options.transactions)) {
      // Some clients, such as the proxies of nestjs-cls, throw when they are probed outside a request.
      const em = ignoreErrors(() => isMikroOrmManager(client.client) && client.client);
      if (em) this.#mikroOrmManagers.set(name, em);
      if (em) watchFilters(em);
      const usage = new UsageCheck();
      const { canBypass } = getHooks(client);
      this.#addSource(name, {
        getTarget: () => ({ client: client.client }),
        isInTransaction: () => client.isInTransaction?.() === true,
        joins: (other) => joinsTransactionsOf(other as object, client.client),
        run: (held, tick, callback, usedBy) =>
          fencedTransaction(client, held, { tick }, (tx) =>
            usedBy !== undefined && canBypass?.() ? usage.run(usedBy, tx, callback) : callback(),
          ),
        findProblem: async () => ('query' in client ? await findFenceTableProblem(adaptClient(client)) : undefined),
      });
    }
  }

  /** Prepares the database clients among the application's providers, and watches them for open transactions. */
  discover(providers: readonly unknown[]): void {
    // Some providers, such as the proxies of nestjs-cls, throw when they are used outside a request.
    for (const provider of providers) ignoreErrors(() => trackTransactions(provider));
    this.detector.discover(providers);
  }

  run(
    dataSource: string,
    held: LeaseOrSet,
    callback: () => Promise<unknown>,
    instance?: unknown,
    usedBy?: string,
  ): Promise<unknown> {
    const source = this.#sources.get(dataSource);
    if (!source)
      return this.#getSource(dataSource, '@Locked').then(() => this.run(dataSource, held, callback, instance, usedBy));
    const tick = getTick(held);
    const run = () => source.run(held, tick === undefined ? undefined : new Date(tick), callback, usedBy);
    const em = this.#mikroOrmManagers.get(dataSource);
    const injected = em && findInjectedManager(instance, em, (value) => this.#scopedProviders.has(value));
    return injected ? runWithManager(em, injected, run) : run();
  }

  async getTarget(dataSource: string, usedBy: string): Promise<TransactionTarget> {
    return (await this.#getSource(dataSource, usedBy)).getTarget();
  }

  async checkDataSource(dataSource: string, usedBy: string, strict?: StrictMode): Promise<void> {
    const source = await this.#getSource(dataSource, usedBy);
    if (strict) this.#strictUses.push({ source, strict });
    this.#methods.set(dataSource, (this.#methods.get(dataSource) ?? new Set<string>()).add(usedBy));
  }

  /** Checks the fence tables. This hook follows all `onModuleInit` hooks, in which migrations may run. */
  async onApplicationBootstrap(): Promise<void> {
    this.#checkTransactionHost();
    const checks = [...this.#methods].map(([dataSource, methods]) =>
      this.#checkFenceTable(dataSource, [...methods].join(', ')),
    );
    // The application's queries may have no timeout, and an unresponsive database must not block the startup.
    await withTimeout(Promise.all(checks), OPERATION_TIMEOUT_MS);
    for (const { source, strict } of this.#strictUses) {
      strict.checkFindings(source);
      strict.checkFindings(source.getTarget().client as object);
    }
  }

  warnIfInTransaction(usedBy: string, isReentrant: () => boolean): void {
    this.detector.warnIfInTransaction(usedBy, isReentrant);
  }

  isInTransaction(): boolean {
    return this.detector.isInTransaction();
  }

  assertSharedContext(dataSource: string, usedBy: string): void {
    const em = this.#mikroOrmManagers.get(dataSource);
    if (!em || !hasOwnSettings(em)) return;
    throw new LockUsageError(
      `${usedBy} was called with an EntityManager that has its own filters, filter parameters, schema or session context. With ` +
        '`batch`, the method runs without them. Remove that option, or pass the tenant as an argument and apply it in the method.',
    );
  }

  #checkTransactionHost(): void {
    const usedBy = [...this.#methods.values()].flatMap((methods) => [...methods]).join(', ');
    const isRegistered = parseClients(this.options.transactions).some(([, client]) => getHooks(client).usesHost);
    if (usedBy === '' || isRegistered) return;
    const isJoined = (client: unknown): boolean => [...this.#sources.values()].some((source) => source.joins?.(client));
    const problem = findHostProblem(this.detector.transactionHosts, isJoined);
    if (problem) logWarning(`In ${usedBy}, ${problem}`, 'module-unfenced-host');
  }

  async #checkFenceTable(dataSource: string, usedBy: string): Promise<void> {
    const source = await this.#getSource(dataSource, usedBy);
    const problem = await source.findProblem();
    if (problem === ROW_SECURITY_MESSAGE) getFindings(source).set('sql-row-level-security', problem);
    if (problem === undefined) return;
    logWarning(`Calls of ${usedBy} will fail on the data source '${dataSource}'. ${problem}`);
  }

  async #getSource(name: string, usedBy: string): Promise<TransactionSource> {
    const known = this.#sources.get(name);
    if (known) return known;
    const source = await this.#findTypeOrmSource(name).catch((cause: unknown) => {
      const message =
        `of ${usedBy} refers to the data source '${name}', which the application does not provide. Register your database ` +
        'client in the `transactions` option of LockModule, import TypeOrmModule.forRoot({ name }), or correct the name.';
      throw new LockOptionsError('transaction', message, { cause });
    });
    return this.#addSource(name, source);
  }

  #addSource(name: string, source: TransactionSource): TransactionSource {
    this.detector.addProbe(source.isInTransaction);
    this.#sources.set(name, source);
    return source;
  }

  /** TypeORM is loaded only now, because most applications do not have it installed. */
  async #findTypeOrmSource(name: string): Promise<TransactionSource> {
    const { loadTypeOrm, getDataSourceToken } = await import('../../backends/typeorm/load-typeorm.js');
    const token = getDataSourceToken((await loadTypeOrm('transaction', 'typeorm')).DataSource, name);
    const { createTransactionSource } = await import('../../fencing/clients/typeorm/transaction.source.js');
    return createTransactionSource(this.moduleRef.get(token, { strict: false }), this.options);
  }
}

function parseClients(option: unknown = {}): [name: string, client: AnyTransactionClient][] {
  if (isTransactionClient(option)) return [['default', option]];
  const isRecord = typeof option === 'object' && option !== null && !Array.isArray(option);
  if (isRecord && Object.values(option).every(isTransactionClient)) return Object.entries(option);
  throw new LockOptionsError(
    'transactions',
    "must be the result of a function such as prismaTransactions(prisma) from 'nestjs-locked/fencing', or an object of such results by name.",
  );
}
