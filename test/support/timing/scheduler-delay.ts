import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';

/**
 * Measures how late this machine runs timers while `work` goes on. Bounds in tests are functions of it: a bound in bare
 * ms would test the machine.
 *
 * @returns the work's result and the largest delay seen, in ms
 */
export async function withSchedulerDelay<T>(work: () => Promise<T>): Promise<{ result: T; delayMs: number }> {
  const histogram = monitorEventLoopDelay({ resolution: 1 });
  histogram.enable();
  const result = await work();
  // What was awaited may be read before a timer can tell how long this process had stood still.
  await pause(2);
  histogram.disable();
  return { result, delayMs: histogram.max / 1e6 };
}
