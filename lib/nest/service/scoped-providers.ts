import { type DiscoveryService, type ModuleRef, ModulesContainer } from '@nestjs/core';
import { isObject } from '../../core/util/is-object.js';

type Wrapper = ReturnType<DiscoveryService['getProviders']>[number];

/** The prototypes of what request-scoped factories have returned. Such a provider need not name its class anywhere. */
const factoryClasses = new WeakSet<object>();

export function recordScopedFactoryClass(prototype: object): void {
  factoryClasses.add(prototype);
}

/**
 * Recognises the instances of request-scoped providers, in which `MikroOrmManagers` looks for a request's
 * EntityManager.
 */
export class ScopedProviders {
  /** By prototype. A class is examined when its first instance appears, because its module may be loaded lazily. */
  readonly #scopedClasses = new WeakMap<object, boolean>();
  #hasScopedManager: boolean | undefined;

  constructor(private readonly moduleRef: ModuleRef) {}

  has(value: unknown): value is object {
    const prototype = isObject(value) && Reflect.getPrototypeOf(value);
    if (!prototype) return false;
    if (factoryClasses.has(prototype)) return (this.#hasScopedManager ??= this.#isAnyScoped(isManager));
    if (!this.#scopedClasses.has(prototype)) this.#scopedClasses.set(prototype, this.#isScopedClass(prototype));
    return this.#scopedClasses.get(prototype) === true;
  }

  /** Always `false` if no EntityManager is request-scoped. */
  #isScopedClass(prototype: object): boolean {
    const isClass = (type: unknown): boolean => typeof type === 'function' && type.prototype === prototype;
    return (
      this.#isAnyScoped(({ metatype, token }) => isClass(metatype) || isClass(token)) && this.#isAnyScoped(isManager)
    );
  }

  #isAnyScoped(matches: (wrapper: Wrapper) => boolean): boolean {
    const modules = [...this.moduleRef.get(ModulesContainer, { strict: false }).values()];
    const wrappers = modules.flatMap(({ providers, controllers }) => [...providers.values(), ...controllers.values()]);
    return wrappers.some((wrapper) => matches(wrapper) && !wrapper.isDependencyTreeStatic());
  }
}

function isManager({ name }: Wrapper): boolean {
  return String(name).endsWith('EntityManager');
}
