import type { DiscoveryService } from '@nestjs/core';
import { isCqrsEventBus } from './event-dispatchers.js';
import { discoverInstances } from './instances.js';

/**
 * The EventBus of `@nestjs/cqrs` unsubscribes its handlers and sagas in `onModuleDestroy()`, so the events of calls
 * that are still running would be lost. Call this before that hook, to postpone it.
 *
 * @returns a function that runs the postponed hooks
 */
export function keepCqrsSubscriptions(discovery: DiscoveryService): () => Promise<void> {
  const hooks = new Map<object, () => unknown>();
  for (const { instance } of discoverInstances(discovery)) {
    const hook: unknown = isCqrsEventBus(instance) && Reflect.get(instance, 'onModuleDestroy');
    if (typeof hook !== 'function') continue;
    hooks.set(instance, hook as () => unknown);
    Reflect.set(instance, 'onModuleDestroy', () => undefined);
  }
  return async () => {
    for (const [bus, hook] of hooks) {
      Reflect.set(bus, 'onModuleDestroy', hook);
      await hook.call(bus);
    }
  };
}
