import type { HistoryEvent } from '../history/event.js';

export interface Span {
  readonly from: number;
  readonly until: number;
}

/** When stores granted holds: after the request was sent that was granted, and before its answer arrived. */
export class Holds {
  readonly #asked = new Map<string, number>();
  readonly #granted = new Map<string, Span>();

  see(event: HistoryEvent): void {
    if (event.op !== 'store' || event.what !== 'grant') return;
    const { owner, phase, t } = event;
    // A request whose outcome is unknown may have been the one that was granted; one that was refused was not.
    if (phase === 'invoke' && !this.#asked.has(owner)) this.#asked.set(owner, t);
    if (phase === 'no') this.#asked.delete(owner);
    if (phase === 'ok' && !this.#granted.has(owner)) {
      this.#granted.set(owner, { from: this.#asked.get(owner) ?? t, until: t });
    }
  }

  grantOf(owner: string): Span | undefined {
    return this.#granted.get(owner);
  }
}
