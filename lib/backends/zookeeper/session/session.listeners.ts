import type { Connection } from '../client/connection.js';
import type { Refusal } from '../client/refusal.js';

/** What hears of a session: a hold, which lives as long as it does. */
export interface SessionListener {
  /** A heartbeat was answered. */
  onBeat(connection: Connection): void;
  /** The connection was cut: nothing is certain until the next heartbeat. */
  onCut(why: Refusal): void;
  onOver(): void;
}

/** All listeners of one session. What they are told may make them leave. */
export class SessionListeners {
  readonly #present = new Set<SessionListener>();

  add(listener: SessionListener): void {
    this.#present.add(listener);
  }

  delete(listener: SessionListener): void {
    this.#present.delete(listener);
  }

  beat(connection: Connection): void {
    for (const listener of [...this.#present]) listener.onBeat(connection);
  }

  cut(why: Refusal): void {
    for (const listener of [...this.#present]) listener.onCut(why);
  }

  over(): void {
    const all = [...this.#present];
    this.#present.clear();
    for (const listener of all) listener.onOver();
  }
}
