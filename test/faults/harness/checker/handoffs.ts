import type { HistoryEvent } from '../history/event.js';
import { QueueEntries } from '../history/queue-entries.js';
import type { Violation } from './rule.js';

/** A healthy queue run has several times as many. */
export const MIN_HANDOFFS = 5;

/**
 * Counts handoffs: grants to an owner that was seen in the server's queue, after a grant of the same key to another
 * process.
 */
export class Handoffs {
  count = 0;
  readonly #queued = new QueueEntries();
  /** The process that was granted each key last. */
  readonly #holders = new Map<string, string>();

  observe(event: HistoryEvent): void {
    if (event.op === 'queued') this.#queued.add(event.entry);
    if (event.op !== 'backend' || event.request !== 'grant' || event.phase !== 'ok') return;
    const { key, owner, process } = event;
    const previous = this.#holders.get(key) ?? process;
    if (previous !== process && this.#queued.has(owner)) this.count++;
    this.#holders.set(key, process);
  }

  /** For runs that are meant to test the queue. */
  violations(): Violation[] {
    if (this.count >= MIN_HANDOFFS) return [];
    const description = `${this.count} handoffs went through the backend's queue, expected at least ${MIN_HANDOFFS}`;
    return [{ rule: 'coverage', description }];
  }
}
