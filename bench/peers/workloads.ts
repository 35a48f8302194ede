import { BUSY_KEY, type Fleet, type Shape } from '../fleet/fleet.js';
import type { Metrics } from '../support/benchmark.js';
import { getGrantRate } from '../support/grant-metrics.js';
import { CONTROL } from '../support/subject.js';

const ONE_WORKER: Shape = { processes: 1, workers: 1, ownKeys: true };
const MANY_KEYS: Shape = { processes: 1, workers: 64, ownKeys: true };

/** The measured workloads, by the name of their metric. */
const WORKLOADS = { 'one worker, locks/s': ONE_WORKER, '64 keys, locks/s': MANY_KEYS, 'one key, locks/s': BUSY_KEY };

/** Without a hold time, even two holders would rarely overlap. */
const EXCLUSION_CHECK: Shape = { ...BUSY_KEY, holdMs: 1 };
const EXCLUSION_CHECK_MS = 200;
/** The measured workloads on free keys use only the first process, so the first of these warms up the others. */
const FREE_KEY_WARM_UPS: readonly Shape[] = [{ ...BUSY_KEY, ownKeys: true }, ONE_WORKER, MANY_KEYS];

/**
 * Shows that the check of mutual exclusion can fail, and then warms up each lock on free keys and on a busy key.
 *
 * @param freeKeysMs the time for all locks and all workloads on free keys together
 */
export async function warmUpWorkloads(fleet: Fleet, kinds: readonly string[], freeKeysMs: number): Promise<void> {
  await fleet.run(CONTROL, EXCLUSION_CHECK, EXCLUSION_CHECK_MS);
  for (const shape of FREE_KEY_WARM_UPS) {
    for (const kind of kinds) await fleet.run(kind, shape, freeKeysMs / FREE_KEY_WARM_UPS.length / kinds.length);
  }
  for (const kind of kinds) await fleet.warmUpBusyKey(kind);
}

export async function measureWorkloads(fleet: Fleet, kind: string, ms: number): Promise<Metrics> {
  const metrics: Record<string, number> = {};
  for (const [metric, shape] of Object.entries(WORKLOADS))
    metrics[metric] = getGrantRate(await fleet.measure(kind, shape, ms), ms);
  await fleet.run(kind, EXCLUSION_CHECK, EXCLUSION_CHECK_MS);
  return metrics;
}
