import { LockBackendError, Locker } from 'nestjs-locked/core';
import type { LockAdapter } from '../support/adapter.js';
import type { Metrics } from '../support/benchmark.js';
import { createLockerAdapter } from '../support/locker.adapter.js';
import { countPairs, keyName } from '../support/pairs.js';
import { waitForStart } from '../support/start-barrier.js';
import { type GrantLog, runWorkload } from '../support/workload.js';
import { openBackend, type Target } from './open-backend.js';

/** One caller for each key, which acquires and releases it in a loop. */
interface Callers extends Target {
  readonly keys: number;
  readonly ms: number;
}

export async function lockFreeKeys({ keys, ms, ...target }: Callers): Promise<Metrics> {
  const locker = new Locker(await openBackend(target));
  await locker.ping();
  const metrics = await countPairs(ms, keys, (key) => locker.using(target.prefix + key, () => undefined));
  await locker.close();
  return metrics;
}

/** Returns a log for each key. Other processes use the same keys. */
export async function lockContendedKeys({ keys, ms, ...target }: Callers): Promise<GrantLog[]> {
  const locker = new Locker(await openBackend(target));
  const adapter = tolerateOverload(createLockerAdapter(locker));
  await locker.ping();

  const startAt = await waitForStart();
  const workloads = Array.from({ length: keys }, (_, i) => ({ key: target.prefix + keyName(i), workers: 1, ms }));
  const logs = await Promise.all(workloads.map((workload) => runWorkload(adapter, workload, startAt)));
  await adapter.close();
  return logs;
}

/** Reports a backend error as a timeout or an expired lease, so that the workload counts it and continues. */
function tolerateOverload(adapter: LockAdapter): LockAdapter {
  const ignoreBackendError = (error: unknown): undefined => {
    if (!(error instanceof LockBackendError)) throw error;
  };
  return {
    acquire: async (key) => {
      const release = await adapter.acquire(key).catch(ignoreBackendError);
      return release && Object.assign(async () => (await release().catch(ignoreBackendError)) ?? false, release);
    },
    close: () => adapter.close().catch(ignoreBackendError),
  };
}
