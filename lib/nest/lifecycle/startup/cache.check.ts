import type { DiscoveryService } from '@nestjs/core';
import { warnIfClearDeletesLocks } from '../../../core/recipes/refresh/cache-clear.check.js';
import { ApplicationLocks } from '../application-locks.js';
import { getProbe } from '../../../core/locker-probe.js';

/** The injection token of the cache from `@nestjs/cache-manager`. */
const CACHE_MANAGER = 'CACHE_MANAGER';

/** Warns if clearing a cache of the application would delete locks, even if the application never calls `refresh()`. */
export async function checkCaches(providers: ReturnType<DiscoveryService['getProviders']>): Promise<void> {
  const caches = providers.filter(({ token }) => token === CACHE_MANAGER);
  const locks: unknown = providers.find(({ token }) => token === ApplicationLocks)?.instance;
  if (caches.length === 0 || !(locks instanceof ApplicationLocks)) return;

  for (const locker of await locks.lockers.all()) {
    for (const { instance } of caches) warnIfClearDeletesLocks(instance, getProbe(locker).context);
  }
}
