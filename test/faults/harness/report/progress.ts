import { SingleBar } from 'cli-progress';

export interface Progress {
  at(elapsedMs: number, grants: number): void;
  stop(): void;
}

/**
 * Shows a progress bar on a terminal, and periodic lines elsewhere. Writes to stderr, because stdout is for the
 * results.
 */
export function showProgress(title: string, ms: number): Progress {
  const bar = new SingleBar({
    format: `${title} {bar} {value}/{total} s · {grants} grants`,
    stream: process.stderr,
    barsize: 20,
    clearOnComplete: true,
    noTTYOutput: ms > LONG_RUN_MS,
    notTTYSchedule: 10_000,
  });
  bar.start(Math.ceil(ms / 1000), 0, { grants: 0 });
  return {
    at: (elapsedMs, grants) => bar.update(Math.round(Math.min(elapsedMs, ms) / 1000), { grants }),
    stop: () => bar.stop(),
  };
}

/** Without a terminal, progress is only printed for runs that are longer than this. */
const LONG_RUN_MS = 10_000;
