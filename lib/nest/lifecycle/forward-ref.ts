/*
 * If a class uses `forwardRef()`, NestJS copies each new instance with `Object.assign()`, and injects properties only into
 * the copy. Arrow functions and listeners from the constructor still call the original, which has no LockService.
 *
 * Neither the class nor the dependencies identify the original's application, because applications can share both. Only
 * the injector sees the two instances together. If its internals change, no copy is recorded, and a call on the original
 * throws a LockNotBoundError that names `forwardRef()`.
 */

import type { ModuleRef } from '@nestjs/core';
import { addInterceptor, type Method } from '../../core/util/intercept.js';
import { isObject } from '../../core/util/is-object.js';
import { getBoundLockService } from '../invocation/lock.binding.js';
import { onFirstLockDecorator } from '../metadata/first-decorator.js';
import { recordCopy } from '../metadata/instance-copies.js';
import { getLockedMethods } from '../metadata/lock.metadata.js';

interface CopiedProvider {
  metatype: new (...args: unknown[]) => object;
}

const patchedPrototypes = new WeakSet<object>();

/** Call this before the application constructs its locked classes. */
export function trackCopiedInstances(moduleRef: ModuleRef): void {
  // A test may have replaced ModuleRef with `null`, or with a mock that throws if an unknown property is read.
  const injector: unknown = Object.getOwnPropertyDescriptor(Object(moduleRef), 'injector')?.value;
  if (!isObject(injector)) return;

  // An application has several injectors, such as those for requests and for lazily loaded modules.
  const prototype = Object.getPrototypeOf(injector) as object;
  if (patchedPrototypes.has(prototype)) return;
  patchedPrototypes.add(prototype);
  onFirstLockDecorator(() => addInterceptor(prototype, 'instantiateClass', instantiate));
}

function instantiate(args: unknown[], proceed: Method): unknown {
  const [, provider] = args;
  if (!isCopiedAndLocked(provider)) return proceed(...args);

  const { metatype } = provider;
  let original: object | undefined;
  // The injector reads `metatype` synchronously, so no other code sees this Proxy.
  provider.metatype = new Proxy(metatype, {
    construct(_, dependencies: unknown[]) {
      provider.metatype = metatype;
      original = new metatype(...dependencies);
      return original;
    },
  });

  const onCreated = (copy: unknown): void => {
    // A constructor that calls `bindLocks(this)` has chosen its own LockService.
    if (original && isObject(copy) && getBoundLockService(original) === undefined) recordCopy(original, copy);
  };

  try {
    const creating = proceed(...args);
    // The injector's caller handles a rejection.
    Promise.resolve(creating).then(onCreated, () => undefined);
    return creating;
  } finally {
    provider.metatype = metatype;
  }
}

function isCopiedAndLocked(provider: unknown): provider is CopiedProvider {
  const { forwardRef, inject, metatype } = Object(provider) as Readonly<Record<string, unknown>>;
  // The `metatype` of a provider with `inject` is its factory.
  if (!forwardRef || inject || typeof metatype !== 'function') return false;
  return [...getLockedMethods(metatype.prototype)].length > 0;
}
