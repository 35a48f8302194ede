import type { OnModuleDestroy } from '@nestjs/common';
import type { DiscoveryService } from '@nestjs/core';
import { intercept } from '../../../core/util/intercept.js';
import { isCqrsEventBus } from '../event-dispatchers.js';
import { discoverInstances } from '../instances.js';

/**
 * The EventBus of `@nestjs/cqrs` unsubscribes its handlers and sagas in `onModuleDestroy()`, so the events of calls
 * that are still running would be lost. Call this before that hook, to postpone it.
 *
 * @returns a function that runs the postponed hooks
 */
export function keepCqrsSubscriptions(discovery: DiscoveryService): () => Promise<void> {
  const buses = new Map<Partial<OnModuleDestroy>, () => void>();

  for (const { instance } of discoverInstances(discovery)) {
    if (!isCqrsEventBus(instance)) continue;
    const undo = intercept(instance, 'onModuleDestroy', () => undefined);
    buses.set(instance, undo);
  }

  return async () => {
    for (const [bus, undo] of buses) {
      undo();
      await bus.onModuleDestroy?.();
    }
  };
}
