import { ignoreErrors } from '../../../core/util/ignore-errors.js';
import { warnOnce } from '../../../core/warnings/warn.js';
import { hasMethods, type Methods } from '../../transaction/client/transaction-client.js';
import { isMikroOrmManager, type RequestManager } from './mikro-orm.request.js';

/**
 * Finds the request's fork of `em` that was injected into `instance`, if MikroORM is registered with `Scope.REQUEST`. Every
 * provider that depends on it is request-scoped too, so the search follows only the properties that hold such providers.
 */
export function findInjectedManager(
  instance: unknown,
  em: RequestManager,
  isScoped: (value: unknown) => value is object,
): RequestManager | undefined {
  if (!isScoped(instance)) return undefined;
  const providers = new Set([instance]);

  for (const provider of providers) {
    for (const { value } of Object.values(Object.getOwnPropertyDescriptors(provider)) as { value?: unknown }[]) {
      if (isScoped(value)) providers.add(value);
      const manager = ignoreErrors(() => toManager(value));
      if (manager && manager.config === em.config && manager.global !== true) return manager;
    }
  }

  return undefined;
}

/** Call this if a request-scoped `instance` begins a transaction, and {@link findInjectedManager} has found nothing. */
export function warnAboutMissingManager(instance: object, em: RequestManager): void {
  if (em.getContext(false).global !== true) return;
  warnOnce(
    'fencing-request-manager-missing',
    `${instance.constructor.name} has no property with the request's EntityManager. This is unsafe if that manager has ` +
      'filters, because the fenced transaction does not apply them. Inject it into a property that is not a #private field.',
  );
}

/** Accepts a manager or a repository. */
function toManager(value: unknown): RequestManager | undefined {
  const isRepository = hasMethods(value, 'getEntityManager', 'getEntityName');
  const manager = isRepository ? (value as Methods<'getEntityManager', unknown>).getEntityManager() : value;
  return isMikroOrmManager(manager) ? manager : undefined;
}
