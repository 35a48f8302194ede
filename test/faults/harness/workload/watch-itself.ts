import { existsSync, readFileSync } from 'node:fs';
import type { Recorder } from '../history/recorder.js';

const PERIOD_MS = 10;
/** What timers may be late on a machine that has nothing else to do. */
const USUAL_MS = 5;

/** Linux: for how many ns the main thread has run, and for how many more it was ready to and no processor was free. */
const SCHEDULE = '/proc/self/schedstat';
const isScheduleTold = existsSync(SCHEDULE);

/** No clock is set right by so much. */
const JUMP_MS = 60_000;

/** Neither counts while it was stopped. */
function schedule(): { ran: number; queued: number } {
  const [ran = 0, queued = 0] = readFileSync(SCHEDULE, 'utf8').split(' ').map(Number);
  return { ran: ran / 1e6, queued: queued / 1e6 };
}

/**
 * Writes down when this process stood still, and when its wall clock jumped; answers how to stop that.
 *
 * @param usualMs what timers may be late without a word
 */
export function watchClocks(recorder: Recorder, usualMs = USUAL_MS): () => void {
  let last = performance.now();
  let before = isScheduleTold ? schedule() : undefined;
  let wall = Date.now() - last;
  const timer = setInterval(() => {
    const now = performance.now();
    const ms = now - last - PERIOD_MS;
    last = now;
    const after = before && schedule();
    const told = before && after && { ranMs: after.ran - before.ran, queuedMs: after.queued - before.queued };
    before = after;
    if (ms > usualMs) recorder.add({ op: 'late', ms, ...told });
    const jumped = Date.now() - now - wall;
    wall += jumped;
    if (Math.abs(jumped) > JUMP_MS) recorder.add({ op: 'wall', ms: jumped });
  }, PERIOD_MS).unref();
  return () => {
    clearInterval(timer);
  };
}

/** And whatever nobody in it has handled. */
export function watchItself(recorder: Recorder): void {
  watchClocks(recorder);
  const note = (error: unknown): void => {
    recorder.add({ op: 'trouble', what: error instanceof Error ? (error.stack ?? error.message) : String(error) });
  };
  process.on('unhandledRejection', note).on('uncaughtException', note);
  process.on('warning', (warning) => {
    if (warning.name !== 'ExperimentalWarning') note(warning);
  });
}
