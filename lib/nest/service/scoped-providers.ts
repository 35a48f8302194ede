import { type ModuleRef, ModulesContainer } from '@nestjs/core';
import { isObject } from '../../core/util/is-object.js';

/**
 * Recognises the instances of request-scoped providers, in which `MikroOrmManagers` looks for a request's
 * EntityManager.
 */
export class ScopedProviders {
  /** By prototype. A class is examined when its first instance appears, because its module may be loaded lazily. */
  readonly #scopedClasses = new WeakMap<object, boolean>();

  constructor(private readonly moduleRef: ModuleRef) {}

  has(value: unknown): value is object {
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
