// NestJS injects no properties into the result of a `useFactory`, so LockExplorer binds it at startup. A request-scoped or
// transient factory also runs later, so it is wrapped, and each of its results is bound before anything can use it.

import type { DiscoveryService } from '@nestjs/core';
import { addInterceptor } from '../../core/util/intercept.js';
import { isObject } from '../../core/util/is-object.js';
import { getLockedMethods } from '../metadata/lock.metadata.js';
import { recordScopedFactoryClass } from '../service/scoped-providers.js';

type Wrapper = ReturnType<DiscoveryService['getProviders']>[number];

/** By prototype, because a factory may run for each request. */
const lockedClasses = new WeakMap<object, boolean>();

export function isScopedFactory(wrapper: Wrapper): boolean {
  return wrapper.isFactory && !wrapper.isAlias && (wrapper.isTransient || !wrapper.isDependencyTreeStatic());
}

/** Calls `bind` with each instance of a locked class that the factory has created for a singleton, or creates later. */
export function bindFactoryResults(wrapper: Wrapper, bind: (instance: object) => void): void {
  const bindIfLocked = (result: unknown): void => {
    if (!isLocked(result)) return;
    if (!wrapper.isDependencyTreeStatic()) recordScopedFactoryClass(Object.getPrototypeOf(result) as object);
    bind(result);
  };

  for (const host of wrapper.getStaticTransientInstances()) bindIfLocked(host?.instance);

  // The `metatype` of such a provider is its factory, whose result NestJS awaits.
  addInterceptor(wrapper, 'metatype', async (args, create) => {
    const result = await create(...args);
    bindIfLocked(result);
    return result;
  });
}

function isLocked(value: unknown): value is object {
  const prototype = isObject(value) && Reflect.getPrototypeOf(value);
  if (!prototype) return false;
  return lockedClasses.getOrInsertComputed(prototype, () => [...getLockedMethods(prototype)].length > 0);
}
