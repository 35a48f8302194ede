import { SingleBar } from 'cli-progress';

/** The interval at which the bar reads its figures. */
const UPDATE_INTERVAL_MS = 100;

/** The amount of completed work, and a value for each placeholder in the bar's format. */
export interface Figures {
  readonly done: number;
  readonly [name: string]: string | number;
}

export interface ProgressBar {
  /** Updates the bar one last time, and leaves it on the screen. */
  stop(): Promise<void>;
}

/**
 * Shows a progress bar, or prints one line per second if there is no terminal. Writes to stderr, because stdout is
 * reserved for the demo's result.
 *
 * @param format a template with `{bar}` and the names of the figures, such as `with the lock {bar} sold {sold}`
 * @param initial the figures to show until the first update
 */
export function startProgressBar(
  format: string,
  total: number,
  initial: Figures,
  readFigures: () => Figures | Promise<Figures>,
): ProgressBar {
  const bar = new SingleBar({
    format,
    stream: process.stderr,
    barsize: 30,
    noTTYOutput: true,
    notTTYSchedule: 1000,
  });

  const update = async (): Promise<void> => {
    const { done, ...figures } = await readFigures();
    bar.update(done, figures);
  };

  bar.start(total, initial.done, initial);
  let updating = Promise.resolve();
  // A failed update only skips a frame. stop() reads the figures again.
  const timer = setInterval(() => {
    updating = updating.then(update).catch(() => undefined);
  }, UPDATE_INTERVAL_MS);
  return {
    stop: async () => {
      clearInterval(timer);
      await updating.then(update).finally(() => {
        bar.stop();
      });
    },
  };
}
