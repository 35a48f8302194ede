import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';

/**
 * Measures how late timers fire while `work` runs. Tests derive their time limits from this delay, because a fixed
 * limit would only test the speed of the machine.
 *
 * @returns the result of `work` and the largest delay, in ms
 */
export async function withSchedulerDelay<T>(work: () => Promise<T>): Promise<{ result: T; delayMs: number }> {
  const histogram = monitorEventLoopDelay({ resolution: 1 });
  histogram.enable();
  const result = await work();
  // After a stall, `work` can resolve before the histogram's timer has fired and recorded the stall.
  await pause(2);
  histogram.disable();
  return { result, delayMs: histogram.max / 1e6 };
}
