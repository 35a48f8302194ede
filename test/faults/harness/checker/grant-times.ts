import type { HistoryEvent } from '../history/event.js';

export interface Span {
  readonly from: number;
  readonly until: number;
}

/** Tracks the interval in which the backend granted each hold: between the successful request and its reply. */
export class GrantTimes {
  readonly #requestedAt = new Map<string, number>();
  readonly #granted = new Map<string, Span>();

  observe(event: HistoryEvent): void {
    if (event.op !== 'backend' || event.request !== 'grant') return;
    const { owner, phase, t } = event;
    // A request with an unknown outcome may have been the successful one. A request with a busy reply was not.
    if (phase === 'invoke' && !this.#requestedAt.has(owner)) this.#requestedAt.set(owner, t);
    if (phase === 'no') this.#requestedAt.delete(owner);
    if (phase === 'ok' && !this.#granted.has(owner)) {
      this.#granted.set(owner, { from: this.#requestedAt.get(owner) ?? t, until: t });
    }
  }

  getGrantSpan(owner: string): Span | undefined {
    return this.#granted.get(owner);
  }
}
