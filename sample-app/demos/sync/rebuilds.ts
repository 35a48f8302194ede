import { setTimeout } from 'node:timers/promises';

/** Between two rebuilds. */
const PAUSE_MS = 20;

/** Has the catalog rebuilt, each time by another process. */
export class Rebuilds {
  done = 0;
  /** Those that ended while somebody read. */
  meanwhile = 0;
  failed = 0;

  /** @param urls of the catalog, one for each process */
  constructor(private readonly urls: readonly string[]) {}

  async next(): Promise<void> {
    const revision = this.done + this.failed + 1;
    const url = this.urls[revision % this.urls.length] ?? '';
    const { ok } = await fetch(`${url}/${revision}`, { method: 'PUT' });
    if (ok) this.done++;
    else this.failed++;
  }

  /** Again and again until `work` has settled. */
  async during<T>(work: Promise<T>): Promise<T> {
    const over = new AbortController();
    const end = (): void => {
      over.abort();
    };
    work.then(end, end);
    const isOver = (): boolean => over.signal.aborted;
    while (!isOver()) {
      await this.next();
      if (!isOver()) this.meanwhile++;
      await setTimeout(PAUSE_MS);
    }
    return await work;
  }
}
