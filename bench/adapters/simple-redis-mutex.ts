import { createClient } from 'redis';
import { lock } from 'simple-redis-mutex';
import type { LockAdapter, AdapterSettings } from '../support/adapter.js';

/**
 * This library wakes waiters with pub/sub. `retryMs` only sets how often it polls for locks that expire without a
 * release.
 */
export async function open({ url, leaseMs, waitMs, retryMs }: AdapterSettings): Promise<LockAdapter> {
  const client = createClient({ url });
  await client.connect();
  return {
    acquire: (key) =>
      new Promise((resolve, reject) => {
        // Called just before the promise rejects.
        const onFail = (): void => resolve(undefined);
        const options = { timeout: leaseMs, pollingInterval: retryMs, failAfter: waitMs, onFail };
        lock(client, key, options).then((release) => resolve(() => release().then(() => true)), reject);
      }),
    close: () => client.close(),
  };
}
