import { OPERATION_TIMEOUT_MS } from '../../../lib/core/contract/deadline.js';
import { LockBackendError } from '../../../lib/core/index.js';
import type { Clock } from '../../../lib/core/time/clock.js';
import { type Call, type Fault, never, type Operation, pause } from '../../support/core/faulty-backend.js';
import type { CommandOf, FaultEffect } from './commands.js';
import type { ProcessClock } from './process-clock.js';

/** The longest one-way delay without a fault. It is far below every timeout of the core. */
export const MAX_LATENCY_MS = 6;

type PlannedFault = Pick<CommandOf<'fault'>, 'effect' | 'ms'>;

/** Observes the backend calls of all processes. */
export interface CallObserver {
  onSent(call: Call): void;
  /** The backend applies the call now. */
  onApplied(call: Call): void;
  /** The caller will not learn whether the backend applied the call. */
  onUnknownOutcome(call: Call): void;
  onReply(call: Call, reply: unknown): void;
}

/** The simulated network between one process and the backend. It delays, reorders and drops messages. */
export class Network {
  /** When the latest fault ended or will end, by the global clock. */
  lastFaultAt = -Infinity;
  readonly #planned: Partial<Record<Operation, PlannedFault[]>> = {};
  #cutUntil = -Infinity;
  #repliesCutUntil = -Infinity;

  constructor(
    private readonly globalClock: Clock,
    private readonly clock: ProcessClock,
    private readonly latencyMs: () => number,
    private readonly observer: CallObserver,
    /**
     * Whether a lost acquire call fails instead of hanging. The core waits for a queueing backend as long as its
     * callers do, so such a backend must detect a lost connection.
     */
    private readonly detectsConnectionLoss: boolean,
  ) {}

  /** Applies the fault to the next call of the operation. */
  scheduleFault({ operation, effect, ms }: CommandOf<'fault'>): void {
    (this.#planned[operation] ??= []).push({ effect, ms });
  }

  cut(ms: number, repliesOnly: boolean): void {
    const until = this.globalClock.mono() + ms;
    if (!repliesOnly) this.#cutUntil = Math.max(this.#cutUntil, until);
    this.#repliesCutUntil = Math.max(this.#repliesCutUntil, until);
    this.recordFault(ms);
  }

  heal(): void {
    for (const planned of Object.values(this.#planned)) planned.length = 0;
    this.#cutUntil = this.#repliesCutUntil = -Infinity;
  }

  /** Records a fault that starts now and lasts for `ms`. */
  recordFault(ms = 0): void {
    this.lastFaultAt = Math.max(this.lastFaultAt, this.globalClock.mono() + ms);
  }

  readonly transport: Fault = async (apply, _clock, call) => {
    this.observer.onSent(call);
    const planned = this.#planned[call.operation]?.shift();
    if (planned) return await this.#deliverWithFault(planned, apply, call);
    await this.#delay(this.globalClock);
    return await this.#deliver(apply, call);
  };

  async #deliverWithFault({ effect, ms }: PlannedFault, apply: () => Promise<never>, call: Call): Promise<never> {
    this.recordFault(effect === 'replyDelayed' || effect === 'requestDelayed' ? ms + 2 * MAX_LATENCY_MS : 0);
    await this.#delay(this.globalClock);
    switch (effect) {
      case 'requestDelayed':
        await pause(this.globalClock, ms);
        return await this.#deliver(apply, call);
      case 'replyDelayed':
        return await this.#deliver(apply, call, ms);
      default:
        return await this.#failWithUnknownOutcome(effect, apply, call);
    }
  }

  async #deliver(apply: () => Promise<never>, call: Call, replyDelayMs = 0): Promise<never> {
    if (this.#isPast(this.#cutUntil)) {
      this.observer.onApplied(call);
      // The memory backend may reply to a release one turn of the real event loop later. This timer keeps the fake clock
      // from jumping ahead during that turn, which would delay the reply without a fault.
      if (call.operation === 'release') this.globalClock.setTimer(() => undefined, 0);
      const reply = await apply();
      if (replyDelayMs > 0) await pause(this.clock, replyDelayMs);
      await this.#delay(this.clock);
      if (this.#isPast(this.#repliesCutUntil)) {
        this.observer.onReply(call, reply);
        return reply;
      }
    } else this.observer.onUnknownOutcome(call);
    return await this.#dropReply(call);
  }

  async #failWithUnknownOutcome(effect: FaultEffect, apply: () => Promise<never>, call: Call): Promise<never> {
    this.observer.onUnknownOutcome(call);
    if (effect === 'replyLost' || effect === 'failsApplied') await apply();
    if (effect === 'replyLost' || effect === 'requestLost') return await this.#dropReply(call);
    await this.#delay(this.clock);
    if (effect === 'down') throw new Error('down');
    throw createConnectionError();
  }

  async #dropReply({ operation }: Call): Promise<never> {
    if (!this.detectsConnectionLoss || operation !== 'acquire') return await never();
    await pause(this.clock, OPERATION_TIMEOUT_MS);
    this.recordFault();
    throw createConnectionError();
  }

  #isPast(until: number): boolean {
    return this.globalClock.mono() >= until;
  }

  async #delay(clock: Clock): Promise<void> {
    const ms = this.latencyMs();
    if (ms > 0 || !this.clock.isRunning) await pause(clock, ms);
  }
}

function createConnectionError(): LockBackendError {
  return new LockBackendError('cut', { outcome: 'unknown', transient: true });
}
