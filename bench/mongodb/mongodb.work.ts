import { acquireOrThrow, type AdapterSettings, type LockAdapter, loadAdapter } from '../support/adapter.js';
import type { Metrics } from '../support/benchmark.js';
import { keyName, timePairs } from '../support/pairs.js';
import { NESTJS_LOCKED, type Subject } from '../support/subject.js';
import { type GrantLog, runWorkload, type Workload } from '../support/workload.js';

type Settings = Subject & AdapterSettings;

/** Measures one worker on one uncontended key. */
export function measureOneKey(input: Settings & { readonly ms: number }): Promise<Metrics> {
  return withAdapter(input, (adapter) => timePairs(input.ms, () => lockOnce(adapter, keyName(0))));
}

/** Runs the workers of one process. */
export function runWorkers(input: Settings & Workload): Promise<GrantLog> {
  return withAdapter(input, async (adapter) => {
    // Open the connections before the start. The bare lock uses one per worker, and nestjs-locked one per key.
    const length = input.module.endsWith(NESTJS_LOCKED) ? 1 : input.workers;
    await Promise.all(
      Array.from({ length }, (_, i) => lockOnce(adapter, `warm-up ${String(process.pid)} ${String(i)}`)),
    );
    return await runWorkload(adapter, input);
  });
}

async function lockOnce(adapter: LockAdapter, key: string): Promise<void> {
  const release = await acquireOrThrow(adapter, key);
  await release();
}

async function withAdapter<T>(settings: Settings, work: (adapter: LockAdapter) => Promise<T>): Promise<T> {
  const adapter = await (await loadAdapter(settings.module)).open(settings);
  try {
    return await work(adapter);
  } finally {
    await adapter.close();
  }
}
