import type { AcquireRequest, Hold, HoldWatcher } from '../../../../lib/core/contract/backend.js';
import { FaultyBackend } from '../../../support/core/faulty-backend.js';

/** A backend whose holds last as long as its session. Holds are not renewed: the test moves `deadline` instead. */
export class SessionBackend extends FaultyBackend {
  deadline = Infinity;
  /** The session timeout, in ms. */
  lengthMs = 10_000;
  #hasEnded = false;
  readonly #watchers = new Set<HoldWatcher>();

  /** Notifies the holders that the connection was lost. The session stays alive. */
  disconnect(cause: Error): void {
    for (const watcher of this.#watchers) watcher.suspected(cause);
  }

  /** Ends the session and notifies the holders. */
  end(): void {
    this.#hasEnded = true;
    for (const watcher of this.#watchers) watcher.ended('session');
  }

  protected override wrap(hold: Hold, request: AcquireRequest): Hold {
    const { first, count, release } = super.wrap(hold, request);
    const getDeadline = (): number => this.deadline;
    const hasEnded = (): boolean => this.#hasEnded;
    return {
      first,
      count,
      release,
      grantedMs: this.lengthMs,
      watch: (watcher) => {
        this.#watchers.add(watcher);
      },
      get isLost() {
        return hasEnded();
      },
      get deadline() {
        return getDeadline();
      },
    };
  }
}
