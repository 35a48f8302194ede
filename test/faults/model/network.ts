import type { Clock } from '../../../lib/core/util/clock.js';
import { LockBackendError, OPERATION_TIMEOUT_MS } from '../../../lib/core/index.js';
import { type Call, type Fault, never, type Operation, pause } from '../../unit/core/support/faulty-store.js';
import type { CommandOf, Fate } from './commands.js';
import type { ProcessClock } from './process-clock.js';

/** Longest time that a message travels where nothing is wrong: far below what any bound of core allows for. */
export const LONGEST_HOP_MS = 6;

type Planned = Pick<CommandOf<'fault'>, 'fate' | 'ms'>;

/** What sees the calls of all processes at the store. */
export interface Witness {
  sent(call: Call): void;
  /** It is applied now, and will be answered. */
  arrives(call: Call): void;
  /** Nobody will know whether it is applied. */
  mayArrive(call: Call): void;
  answered(call: Call, answer: unknown): void;
}

/** One process's way to the store: messages take their time and overtake each other, and some are lost. */
export class Network {
  /** When something was last wrong, by the world's clock. */
  troubledAt = -Infinity;
  readonly #planned: Partial<Record<Operation, Planned[]>> = {};
  #cutUntil = -Infinity;
  #repliesCutUntil = -Infinity;

  constructor(
    private readonly world: Clock,
    private readonly clock: ProcessClock,
    private readonly hopMs: () => number,
    private readonly witness: Witness,
    /** Core waits for a store that queues as long as its callers do: such a store notices by itself that it was cut off. */
    private readonly noticesLoss: boolean,
  ) {}

  /** The next call of that operation gets that fate. */
  plan({ of, fate, ms }: CommandOf<'fault'>): void {
    (this.#planned[of] ??= []).push({ fate, ms });
  }

  cut(ms: number, repliesOnly: boolean): void {
    const until = this.world.mono() + ms;
    if (!repliesOnly) this.#cutUntil = Math.max(this.#cutUntil, until);
    this.#repliesCutUntil = Math.max(this.#repliesCutUntil, until);
    this.trouble(ms);
  }

  heal(): void {
    for (const planned of Object.values(this.#planned)) planned.length = 0;
    this.#cutUntil = this.#repliesCutUntil = -Infinity;
  }

  /** Something is wrong now, and for so long. */
  trouble(ms = 0): void {
    this.troubledAt = Math.max(this.troubledAt, this.world.mono() + ms);
  }

  readonly carry: Fault = async (apply, _clock, call) => {
    this.witness.sent(call);
    const planned = this.#planned[call.operation]?.shift();
    if (planned) return await this.#fated(planned, apply, call);
    await this.#hop(this.world);
    return await this.#served(apply, call);
  };

  async #fated({ fate, ms }: Planned, apply: () => Promise<never>, call: Call): Promise<never> {
    this.trouble(fate === 'answersLate' || fate === 'arrivesLate' ? ms + 2 * LONGEST_HOP_MS : 0);
    await this.#hop(this.world);
    switch (fate) {
      case 'arrivesLate':
        await pause(this.world, ms);
        return await this.#served(apply, call);
      case 'answersLate':
        return await this.#served(apply, call, ms);
      default:
        return await this.#unknown(fate, apply, call);
    }
  }

  async #served(apply: () => Promise<never>, call: Call, lateMs = 0): Promise<never> {
    if (this.#isPast(this.#cutUntil)) {
      this.witness.arrives(call);
      const answer = await apply();
      if (lateMs > 0) await pause(this.clock, lateMs);
      await this.#hop(this.clock);
      if (this.#isPast(this.#repliesCutUntil)) {
        this.witness.answered(call, answer);
        return answer;
      }
    } else this.witness.mayArrive(call);
    return await this.#lost(call);
  }

  async #unknown(fate: Fate, apply: () => Promise<never>, call: Call): Promise<never> {
    this.witness.mayArrive(call);
    if (fate === 'replyLost' || fate === 'failsApplied') await apply();
    if (fate === 'replyLost' || fate === 'requestLost') return await this.#lost(call);
    await this.#hop(this.clock);
    if (fate === 'down') throw new Error('down');
    throw cutOff();
  }

  async #lost({ operation }: Call): Promise<never> {
    if (!this.noticesLoss || operation !== 'acquire') return await never();
    await pause(this.clock, OPERATION_TIMEOUT_MS);
    this.trouble();
    throw cutOff();
  }

  #isPast(until: number): boolean {
    return this.world.mono() >= until;
  }

  async #hop(clock: Clock): Promise<void> {
    const ms = this.hopMs();
    if (ms > 0 || !this.clock.isRunning) await pause(clock, ms);
  }
}

function cutOff(): LockBackendError {
  return new LockBackendError('cut', { outcome: 'unknown', transient: true });
}
