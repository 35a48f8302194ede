/*
 * The parts of a transaction share its connection, so a row lock does not separate them. Those with the same parent
 * therefore run one at a time, in order. A method gets its turn before its keys, because the running part may need them.
 *
 * Parts may also wait for each other. If the whole transaction stalls, one more starts, unless it shares a key with an
 * earlier one.
 */

import type { Clock } from '../../../core/time/clock.js';
import { startWatchdog } from '../../../core/time/watchdog.js';

export const OVERLAP =
  'ran two nested transactions or joined methods at the same time. This is unsafe: they share a connection, so a row lock ' +
  'does not separate them. Await them one after the other, and pass an open transaction on instead of beginning another.';

export interface Turn {
  /** Resolves when the part may start, and rejects after {@link cancel}. */
  readonly started: Promise<void>;
  /** Returns a key that an earlier part has too, whether that part is running or waiting. */
  findBusyKey(): string | undefined;
  /** Returns for how long earlier parts have run on one of its keys since it was enqueued. */
  getBusyMs(): number;
  /** Rejects {@link started}, if the part is still waiting. */
  cancel(error: unknown): void;
  /** Call this in any case, when the part has ended or was cancelled. */
  end(): void;
}

export interface StallDetector {
  /** Returns how long until the transaction counts as stalled, if nothing happens in the meantime. */
  getRemainingMs(): number;
  onOverlap(): void;
}

/** The parts that have one key, in order. Only the first may be running. */
class KeyUse {
  readonly turns = new Set<Turn>();
  #endedMs = 0;
  #runningSince: number | undefined;

  constructor(private readonly clock: Pick<Clock, 'mono'>) {}

  /** The total time for which a part has run on the key. */
  get usedMs(): number {
    return this.#endedMs + (this.#runningSince === undefined ? 0 : this.clock.mono() - this.#runningSince);
  }

  setRunning(isRunning: boolean): void {
    this.#endedMs = this.usedMs;
    this.#runningSince = isRunning ? this.clock.mono() : undefined;
  }
}

/** The parts that have one parent. */
export class Turns {
  /** The function that starts each waiting part, in order. */
  readonly #waiting = new Map<Turn, () => void>();
  readonly #running = new Set<Turn>();
  readonly #byKey = new Map<string, KeyUse>();
  #cancelWatchdog: (() => void) | undefined;

  constructor(
    private readonly clock: Pick<Clock, 'mono'>,
    private readonly stall: StallDetector,
  ) {}

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  enqueue(keys: readonly string[] = []): Turn {
    const uses = keys.map((key) => {
      const use = this.#byKey.get(key) ?? new KeyUse(this.clock);
      this.#byKey.set(key, use);
      return { key, use, usedMs: use.usedMs };
    });
    let start!: () => void;
    let reject!: (error: unknown) => void;
    const turn: Turn = {
      started: new Promise((...settle) => ([start, reject] = settle)),
      findBusyKey: () => uses.find(({ use }) => use.turns.values().next().value !== turn)?.key,
      getBusyMs: () => uses.reduce((ms, { use, usedMs }) => Math.max(ms, use.usedMs - usedMs), 0),
      cancel: (error) => {
        if (this.#waiting.delete(turn)) reject(error);
      },
      end: () => {
        const wasRunning = this.#running.delete(turn);
        for (const { key, use } of uses) {
          if (wasRunning) use.setRunning(false);
          if (use.turns.delete(turn) && use.turns.size === 0) this.#byKey.delete(key);
        }
        this.#advance();
      },
    };
    for (const { use } of uses) use.turns.add(turn);
    this.#waiting.set(turn, () => {
      for (const { use } of uses) use.setRunning(true);
      start();
    });
    this.#advance();
    return turn;
  }

  #advance(): void {
    if (this.isIdle) this.#startNext();
    this.#cancelWatchdog?.();
    // While no waiting part can start, its own `wait` or the end of another part comes first.
    this.#cancelWatchdog =
      this.#waiting.size > 0 ? startWatchdog(this.stall.getRemainingMs(), () => this.#onTimer(), true) : undefined;
  }

  #onTimer(): void {
    if (this.stall.getRemainingMs() <= 0) {
      if (!this.#startNext()) return;
      this.stall.onOverlap();
    }
    this.#advance();
  }

  #startNext(): boolean {
    for (const [turn, start] of this.#waiting) {
      if (turn.findBusyKey() !== undefined) continue;
      this.#waiting.delete(turn);
      this.#running.add(turn);
      start();
      return true;
    }
    return false;
  }
}
