/*
 * The data sources whose client is an EntityManager of MikroORM. Each request has its own fork of that manager, with
 * filters and other settings that the request's transaction must keep. For other data sources, nothing here has an effect.
 */

import { LockUsageError } from '../../core/contract/errors.js';
import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { RequestCall } from '../../fencing/clients/mikro-orm/mikro-orm.calls.js';
import { isInMikroOrmTransaction } from '../../fencing/clients/mikro-orm/mikro-orm.client.js';
import { findInjectedManager, warnAboutMissingManager } from '../../fencing/clients/mikro-orm/mikro-orm.injected.js';
import {
  isMikroOrmManager,
  type RequestManager,
  runWithManager,
} from '../../fencing/clients/mikro-orm/mikro-orm.request.js';
import { hasOwnSettings, watchFilters } from '../../fencing/clients/mikro-orm/mikro-orm.settings.js';
import type { RunUnderLock } from '../results/run-under-lock.js';
import type { ScopedProviders } from './scoped-providers.js';

export class MikroOrmManagers {
  readonly #byDataSource = new Map<string, RequestManager>();

  constructor(private readonly scopedProviders: ScopedProviders) {}

  addIfManager(dataSource: string, client: unknown): void {
    // Some clients, such as the proxies of nestjs-cls, throw when they are probed outside a request.
    const manager = ignoreErrors(() => (isMikroOrmManager(client) ? client : undefined));
    if (!manager) return;
    this.#byDataSource.set(dataSource, manager);
    watchFilters(manager);
  }

  /** If a request's fork was injected into `instance`, the transaction that `work` begins starts from that fork. */
  runWithInjectedManager<T>(dataSource: string, instance: unknown, work: () => T): T {
    const manager = this.#byDataSource.get(dataSource);
    if (!manager) return work();
    const injected = this.#findInjected(instance, manager);
    if (injected) return runWithManager(manager, injected, work);
    if (this.scopedProviders.has(instance)) warnAboutMissingManager(instance, manager);
    return work();
  }

  /**
   * Records one call of a locked method of `instance`, so that a transaction can tell whether the calls of its request
   * overlap. `mikro-orm.calls.ts` says why that matters.
   */
  trackCall(instance: unknown, call: RunUnderLock): RunUnderLock {
    let tracked = call;

    for (const manager of this.#byDataSource.values()) {
      // A call inside a transaction is part of the call that has begun it.
      if (isInMikroOrmTransaction(manager)) continue;
      const request = (this.#findInjected(instance, manager) ?? manager).getContext(false);
      const inner = tracked;
      if (request !== manager) tracked = (...args) => RequestCall.run(request, () => inner(...args));
    }

    return tracked;
  }

  /** @throws LockUsageError if the caller's fork has settings, which the method `usedBy` would lose because of `batch` */
  assertNoOwnSettings(dataSource: string, usedBy: string): void {
    const manager = this.#byDataSource.get(dataSource);
    if (!manager || !hasOwnSettings(manager)) return;
    throw new LockUsageError(
      `${usedBy} was called with an EntityManager that has its own filters, filter parameters, schema or session context. With ` +
        '`batch`, the method runs without them. Remove that option, or pass the tenant as an argument and apply it in the method.',
    );
  }

  #findInjected(instance: unknown, manager: RequestManager): RequestManager | undefined {
    return findInjectedManager(instance, manager, (value) => this.scopedProviders.has(value));
  }
}
