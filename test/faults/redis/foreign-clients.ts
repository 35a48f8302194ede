import type { ClientSettings } from '../../support/lock-clients/lock-process.js';

export const FOREIGN_CLIENTS: readonly Omit<ClientSettings, 'url'>[] = [
  { client: 'redlock', retryMs: 50 },
  { client: 'redis-semaphore', retryMs: 50 },
  { client: 'redis-py', retryMs: 50 },
  // The default of redis-py: the lock never expires.
  { client: 'redis-py', retryMs: 50, leaseMs: null },
];
