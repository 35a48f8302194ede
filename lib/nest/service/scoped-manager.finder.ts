import { type ModuleRef, ModulesContainer } from '@nestjs/core';
import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { isObject } from '../../core/util/is-object.js';
import { warnOnce } from '../../core/util/warn.js';
import { isMikroOrmManager, type RequestManager } from '../../fencing/clients/mikro-orm/mikro-orm.request.js';
import { hasMethods, type Methods } from '../../fencing/transaction/client/transaction-client.js';

/**
 * Finds the EntityManager that NestJS has created for a request, if MikroORM is registered with `Scope.REQUEST`. Every
 * provider that depends on it is request-scoped too, so the search follows only the properties that hold such providers.
 */
export class ScopedManagerFinder {
  /** By prototype. A class is examined when its first instance appears, because its module may be loaded lazily. */
  readonly #scopedClasses = new WeakMap<object, boolean>();

  constructor(private readonly moduleRef: ModuleRef) {}

  /** @param em The registered manager. */
  find(instance: unknown, em: RequestManager): RequestManager | undefined {
    if (!this.#isScoped(instance)) return undefined;
    const providers = new Set([instance]);
    for (const provider of providers) {
      for (const { value } of Object.values(Object.getOwnPropertyDescriptors(provider)) as { value?: unknown }[]) {
        if (this.#isScoped(value)) providers.add(value);
        const manager = ignoreErrors(() => toManager(value));
        if (manager && manager.config === em.config && manager.global !== true) return manager;
      }
    }
    if (em.getContext(false).global === true) {
      warnOnce(
        'FENCING',
        `${instance.constructor.name} has no property with the request's EntityManager. This is unsafe if that manager has ` +
          'filters, because the fenced transaction does not apply them. Inject it into a property that is not a #private field.',
      );
    }
    return undefined;
  }

  #isScoped(value: unknown): value is object {
    const prototype = isObject(value) && Reflect.getPrototypeOf(value);
    if (!prototype) return false;
    if (!this.#scopedClasses.has(prototype)) this.#scopedClasses.set(prototype, this.#isScopedClass(prototype));
    return this.#scopedClasses.get(prototype) === true;
  }

  /** Always `false` if no EntityManager is request-scoped. */
  #isScopedClass(prototype: object): boolean {
    const modules = [...this.moduleRef.get(ModulesContainer, { strict: false }).values()];
    const wrappers = modules.flatMap(({ providers, controllers }) => [...providers.values(), ...controllers.values()]);
    const isClass = (type: unknown): boolean => typeof type === 'function' && type.prototype === prototype;
    return [
      wrappers.filter(({ metatype, token }) => isClass(metatype) || isClass(token)),
      wrappers.filter(({ name }) => String(name).endsWith('EntityManager')),
    ].every((matches) => matches.some((wrapper) => !wrapper.isDependencyTreeStatic()));
  }
}

/** Accepts a manager or a repository. */
function toManager(value: unknown): RequestManager | undefined {
  const isRepository = hasMethods(value, 'getEntityManager', 'getEntityName');
  const manager = isRepository ? (value as Methods<'getEntityManager', unknown>).getEntityManager() : value;
  return isMikroOrmManager(manager) ? manager : undefined;
}
