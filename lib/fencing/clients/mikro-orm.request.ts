// Connects a fenced transaction to the EntityManager of its request, which has the filters and the request's entities.

import { AsyncLocalStorage } from 'node:async_hooks';
import { intercept } from '../intercept.js';
import { isInherited } from '../transaction-scopes.js';
import { warnAfterCommit } from '../transaction.errors.js';
import { warnAtCallSite } from '../warn-at-call-site.js';
import { clientAliases, clientScopes } from './current-transaction.js';
import { type Entity, type EntityOwner, getIdentity, mergeEntities } from './mikro-orm.merge.js';
import { hasMethods, type Methods } from './transaction-client.js';

export interface RequestManager extends EntityOwner {
  /** Shared by all managers of one ORM. */
  readonly config: unknown;
  readonly global?: boolean;
  fork(): Methods<'transactional'>;
  getContext(validate: false): RequestManager;
  getTransactionContext(): unknown;
  getEventManager(): Methods<'registerSubscriber', void>;
}

interface FlushEvent {
  readonly uow: { getChangeSets(): { readonly type: string; readonly entity: Entity }[] };
}

/** Unlike the manager of a `RequestContext`, one with `Scope.REQUEST` cannot be found through the global manager. */
const injectedManager = new AsyncLocalStorage<RequestManager>();

export function isMikroOrmManager(value: unknown): value is RequestManager {
  return hasMethods(value, 'transactional', 'getContext', 'getUnitOfWork');
}

/** Makes the fenced transactions of the registered manager `em` start from `injected` while `work` runs. */
export function runWithManager<T>(em: object, injected: RequestManager, work: () => T): T {
  clientAliases.set(injected, em);
  return injectedManager.run(injected, work);
}

/** Returns the manager that the caller uses in place of the registered one, or that one itself. */
export function getInjectedManager(em: RequestManager): RequestManager {
  const injected = injectedManager.getStore();
  return injected && clientAliases.get(injected) === em ? injected : em;
}

/**
 * Must be called in the transaction.
 *
 * @param request What `injected` has resolved to before the transaction.
 * @returns a function to call once the transaction has ended
 */
export function connectToRequest(
  tx: RequestManager,
  injected: RequestManager,
  request: RequestManager,
): (hasCommitted: boolean) => void {
  // An event handler can inherit the manager of its publisher's transaction.
  if (request.global === true || request.getTransactionContext()) return () => undefined;
  const stopWarning = injected.getContext(false) === tx ? undefined : warnOnUse(injected, tx);
  const deleted = new Set<string>();
  const afterFlush = ({ uow }: FlushEvent): void => {
    for (const { type, entity } of uow.getChangeSets()) if (type.startsWith('delete')) deleted.add(getIdentity(entity));
  };
  // The transaction has its own copy of the event manager.
  tx.getEventManager().registerSubscriber({ afterFlush });
  return (hasCommitted) => {
    stopWarning?.();
    try {
      if (hasCommitted) mergeEntities(tx, request, deleted);
    } catch (error) {
      warnAfterCommit(error);
    }
  };
}

function warnOnUse(injected: RequestManager, tx: object): () => void {
  return intercept(injected, 'getContext', (args, getContext) => {
    // MikroORM passes `false` if it only forks the manager or reads a setting.
    if (args[0] !== false && clientScopes.findOpen((scope) => scope.tx === tx && !isInherited(scope))) {
      warnAtCallSite(
        'An EntityManager with `useContext: false` was used in a fenced transaction. This is unsafe: its writes are neither ' +
          'fenced nor rolled back. Run the queries on currentTransaction(em), or set `useContext: true`.',
      );
    }
    return getContext(...args);
  });
}
