import { getProbe } from '../../core/locker-probe.js';
import type { Locker } from '../../core/locker.js';

/**
 * Waits for the calls that are running now, and stops them after `timeoutMs`.
 *
 * @returns how much of `timeoutMs` is left
 */
export async function finishRunningCalls(locker: Locker, timeoutMs: number): Promise<number> {
  const deadline = performance.now() + timeoutMs;
  await getProbe(locker).calls.finishRunning(timeoutMs);
  return Math.max(0, deadline - performance.now());
}
