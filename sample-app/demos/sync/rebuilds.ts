import { setTimeout } from 'node:timers/promises';

/** The delay between two rebuilds. */
const PAUSE_MS = 20;

/** Requests catalog rebuilds from the processes, round-robin. */
export class Rebuilder {
  done = 0;
  /** The number of rebuilds that finished while the readers were still running. */
  duringReads = 0;
  failed = 0;

  /** @param urls the catalog URL of each process */
  constructor(private readonly urls: readonly string[]) {}

  async next(): Promise<void> {
    const revision = this.done + this.failed + 1;
    const url = this.urls[revision % this.urls.length] ?? '';
    const { ok } = await fetch(`${url}/${revision}`, { method: 'PUT' });
    if (ok) this.done++;
    else this.failed++;
  }

  /** Rebuilds repeatedly until `work` settles. */
  async during<T>(work: Promise<T>): Promise<T> {
    const finished = new AbortController();

    const end = (): void => {
      finished.abort();
    };

    work.then(end, end);
    const isOver = (): boolean => finished.signal.aborted;

    while (!isOver()) {
      await this.next();
      if (!isOver()) this.duringReads++;
      await setTimeout(PAUSE_MS);
    }

    return await work;
  }
}
