import { lockChannels, type LockEvent, type TickEvent } from './channel.js';
import type { Clock } from '../time/clock.js';
import { isLockError, type LostReason } from '../contract/errors.js';
import type { Settings } from '../contract/options.js';
import { type LockerObserver, ObservedCall, type RunOutcome } from './observed-call.js';

/**
 * Publishes the events of one Locker. An event is built only if its channel has a subscriber. Each event is a single
 * object literal, because an object spread would cost more than a local handover does.
 */
export class Telemetry {
  #observers: readonly LockerObserver[] = [];

  constructor(
    private readonly clock: Pick<Clock, 'mono'>,
    private readonly source: Omit<LockEvent, 'label'>,
  ) {}

  /** @returns a function that removes the observer. Calls that have already started are still reported to it */
  addObserver(observer: LockerObserver): () => void {
    this.#observers = [...this.#observers, observer];

    return () => {
      this.#observers = this.#observers.filter((other) => other !== observer);
    };
  }

  /** Call this in the caller's async context. Returns `undefined` if nothing observes calls, which is the usual case. */
  startCall(settings: Settings): ObservedCall | undefined {
    if (this.#observers.length === 0 && !lockChannels.call.hasSubscribers) return undefined;
    const { locker, name, backend } = this.source;
    return new ObservedCall(this.clock, { locker, name, backend, label: settings.label }, settings, this.#observers);
  }

  close(): void {
    const observers = this.#observers;
    this.#observers = [];
    for (const observer of observers) observer.onClose();
  }

  granted(label: string, token: bigint, since: number, handedOver: boolean): void {
    if (!lockChannels.granted.hasSubscribers) return;
    const { locker, name, backend } = this.source;
    const waitedMs = this.#elapsed(since);
    lockChannels.granted.publish({ locker, name, backend, label, token, waitedMs, handedOver });
  }

  released(label: string, token: bigint, since: number): void {
    if (!lockChannels.released.hasSubscribers) return;
    const { locker, name, backend } = this.source;
    lockChannels.released.publish({ locker, name, backend, label, token, heldMs: this.#elapsed(since) });
  }

  refused(label: string, error: unknown, since: number): void {
    if (!lockChannels.refused.hasSubscribers) return;
    const { locker, name, backend } = this.source;
    const code = isLockError(error) ? error.code : 'UNKNOWN';
    lockChannels.refused.publish({ locker, name, backend, label, code, waitedMs: this.#elapsed(since) });
  }

  lost(label: string, token: bigint, reason: LostReason): void {
    if (!lockChannels.lost.hasSubscribers) return;
    const { locker, name, backend } = this.source;
    lockChannels.lost.publish({ locker, name, backend, label, token, reason });
  }

  suspect(label: string, error: unknown): void {
    if (!lockChannels.suspect.hasSubscribers) return;
    const { locker, name, backend } = this.source;
    lockChannels.suspect.publish({ locker, name, backend, label, error });
  }

  backgroundError(label: string, error: unknown): void {
    if (!lockChannels.trouble.hasSubscribers) return;
    const { locker, name, backend } = this.source;
    lockChannels.trouble.publish({ locker, name, backend, label, error });
  }

  /** @param counted the effective permit limit, if another caller uses a smaller `permits` value */
  permits({ label, permits }: Settings, counted: number | undefined): void {
    if (counted === undefined || counted >= permits || !lockChannels.permits.hasSubscribers) return;
    const { locker, name, backend } = this.source;
    lockChannels.permits.publish({ locker, name, backend, label, permits, counted });
  }

  tick(label: string, what: TickEvent['what'], tick: number, count: number, error: unknown): void {
    if (!lockChannels.tick.hasSubscribers) return;
    const { locker, name, backend } = this.source;
    lockChannels.tick.publish({ locker, name, backend, label, what, tick: new Date(tick), count, error });
  }

  /** Call this once for each run of a scheduled job that this process has ended or given up. */
  runEnded(label: string, outcome: RunOutcome, tick: number, error: unknown): void {
    const { locker, name, backend } = this.source;
    const source = { locker, name, backend, label };
    if (lockChannels.run.hasSubscribers) lockChannels.run.publish({ ...source, outcome, tick: new Date(tick), error });

    for (const observer of this.#observers) {
      try {
        observer.onRunEnded?.(source, outcome);
      } catch (observerError) {
        this.backgroundError(label, observerError);
      }
    }
  }

  #elapsed(since: number): number {
    return this.clock.mono() - since;
  }
}
