import { SingleBar } from 'cli-progress';

export interface Progress {
  at(elapsedMs: number, grants: number): void;
  stop(): void;
}

/** A bar on a terminal, a line now and then elsewhere; on stderr, because stdout belongs to the result. */
export function showProgress(title: string, ms: number): Progress {
  const bar = new SingleBar({
    format: `${title} {bar} {value}/{total} s · {grants} grants`,
    stream: process.stderr,
    barsize: 20,
    clearOnComplete: true,
    noTTYOutput: ms > NOTICEABLE_MS,
    notTTYSchedule: 10_000,
  });
  bar.start(Math.ceil(ms / 1000), 0, { grants: 0 });
  return {
    at: (elapsedMs, grants) => bar.update(Math.round(Math.min(elapsedMs, ms) / 1000), { grants }),
    stop: () => bar.stop(),
  };
}

/** What takes longer than this is told of while it lasts, also where nobody sees a bar. */
const NOTICEABLE_MS = 10_000;
