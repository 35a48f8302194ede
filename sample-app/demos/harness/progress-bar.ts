import { SingleBar } from 'cli-progress';

/** How often the bar looks at the figures. */
const PERIOD_MS = 100;

/** What the bar shows: how much is done, and the figures that its format names. */
export interface Figures {
  readonly done: number;
  readonly [name: string]: string | number;
}

export interface Progress {
  /** Looks once more, and leaves the bar as it is then. */
  stop(): Promise<void>;
}

/**
 * A bar on a terminal, a line per second elsewhere; always on stderr, because stdout belongs to the result.
 *
 * @param format `{bar}`, and the names of the figures: `with the lock {bar} sold {sold}`
 * @param first what is known before the first look
 */
export function showProgress(
  format: string,
  total: number,
  first: Figures,
  look: () => Figures | Promise<Figures>,
): Progress {
  const bar = new SingleBar({
    format,
    stream: process.stderr,
    barsize: 30,
    noTTYOutput: true,
    notTTYSchedule: 1000,
  });
  const update = async (): Promise<void> => {
    const { done, ...figures } = await look();
    bar.update(done, figures);
  };
  bar.start(total, first.done, first);
  let looking = Promise.resolve();
  // A look that fails is a frame that is missing, nothing more: the figures are read again at the end.
  const timer = setInterval(() => {
    looking = looking.then(update).catch(() => undefined);
  }, PERIOD_MS);
  return {
    stop: async () => {
      clearInterval(timer);
      await looking.then(update).finally(() => {
        bar.stop();
      });
    },
  };
}
