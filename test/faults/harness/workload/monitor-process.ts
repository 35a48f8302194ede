import { existsSync, readFileSync } from 'node:fs';
import type { Recorder } from '../history/recorder.js';

const PERIOD_MS = 10;
/** How late a timer can fire even on an idle machine. */
const TIMER_TOLERANCE_MS = 5;

/** On Linux, this file reports how long the main thread has run and how long it has waited for a CPU, in ns. */
const SCHEDSTAT = '/proc/self/schedstat';
const hasSchedstat = existsSync(SCHEDSTAT);

/** Larger than any normal clock adjustment. */
const MIN_JUMP_MS = 60_000;

/** Returns both times in ms. Neither increases while the process is paused. */
function readSchedstat(): { ran: number; queued: number } {
  const [ran = 0, queued = 0] = readFileSync(SCHEDSTAT, 'utf8').split(' ').map(Number);
  return { ran: ran / 1e6, queued: queued / 1e6 };
}

/**
 * Records the event loop delays of this process and the jumps of its wall clock.
 *
 * @param toleranceMs timer delays up to this length are not recorded
 * @returns a function that stops the recording
 */
export function watchClocks(recorder: Recorder, toleranceMs = TIMER_TOLERANCE_MS): () => void {
  let last = performance.now();
  let before = hasSchedstat ? readSchedstat() : undefined;
  let wall = Date.now() - last;
  const timer = setInterval(() => {
    const now = performance.now();
    const ms = now - last - PERIOD_MS;
    last = now;
    const after = before && readSchedstat();
    const cpuTimes = before && after && { ranMs: after.ran - before.ran, queuedMs: after.queued - before.queued };
    before = after;
    if (ms > toleranceMs) recorder.add({ op: 'late', ms, ...cpuTimes });
    const jumped = Date.now() - now - wall;
    wall += jumped;
    if (Math.abs(jumped) > MIN_JUMP_MS) recorder.add({ op: 'wall', ms: jumped });
  }, PERIOD_MS).unref();
  return () => {
    clearInterval(timer);
  };
}

/** Records clock events, unhandled rejections, uncaught exceptions and process warnings. */
export function monitorProcess(recorder: Recorder): void {
  watchClocks(recorder);
  const recordError = (error: unknown): void => {
    recorder.add({
      op: 'unexpected',
      description: error instanceof Error ? (error.stack ?? error.message) : String(error),
    });
  };
  process.on('unhandledRejection', recordError).on('uncaughtException', recordError);
  process.on('warning', (warning) => {
    const isPause = 'id' in warning && warning.id === 'redis-restarted';
    if (warning.name !== 'ExperimentalWarning' && !isPause) recordError(warning);
  });
}
