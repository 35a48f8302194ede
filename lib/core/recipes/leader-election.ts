import type { LockerContext } from '../lease/context.js';
import { detached, runWithLeases } from '../lease/current-lease.js';
import { LockLostError, LockShutdownError } from '../contract/errors.js';
import type { HeldLease } from '../lease/held-lease.js';
import type { Lease } from '../lease/lease.js';
import { type Candidacy, RetryLoop } from './retry-loop.js';
import { exponentialDelay } from '../util/retry.js';
import { warn } from '../util/warn.js';

/** What a leader does: its term lasts until this has settled. */
export type LeaderWork = (lease: Lease) => unknown;

/** After a term that ended without need: the role must not go round all processes in a circle. Doubled each time. */
const SHORTEST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 30_000;

/** One role that this process has or wants to have. Terms follow each other, never two at a time. */
export class LeaderElection {
  readonly #stop = new AbortController();
  readonly #wait: RetryLoop;
  #term: HeldLease | undefined;
  /** Consecutive terms that the leader's function ended by itself. */
  #earlyEnds = 0;

  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    /** In the store. */
    readonly key: string,
    /** In telemetry. */
    private readonly label: string,
    private readonly candidacy: Candidacy,
    private readonly work: LeaderWork,
  ) {
    this.#wait = new RetryLoop(context, label, this.#stop.signal);
  }

  /** Whether the role can be relied on at this very moment. */
  get isLeading(): boolean {
    try {
      this.#term?.assertHeld();
      return this.#term !== undefined;
    } catch {
      return false;
    }
  }

  /** Settles when it was told to stop and its last term is over. */
  async run(): Promise<void> {
    // A term is not part of the work that happened to ask for it.
    await detached(async () => {
      while (!this.#stop.signal.aborted) await this.#runOnce();
    });
  }

  /** Tells the present leader to end, and stands for no further term. The key stays held until the leader has ended. */
  stop(): void {
    const error = new LockShutdownError({ key: this.key, backend: this.context.backend.name });
    this.#stop.abort(error);
    this.#term?.requestStop(error);
  }

  async #runOnce(): Promise<void> {
    const lease = await this.#wait.acquire(this.candidacy);
    if (!lease) return;
    // Other work can block the event loop or call `stop` between the grant and this line.
    if (lease.isStale || this.#stop.signal.aborted) {
      await lease.releaseUnused();
      return;
    }
    const since = this.context.clock.mono();
    this.#term = lease;
    const failure = await this.#serve(lease);
    // Whoever lost the role, or was told to end, has no choice.
    const hadToEnd = lease.detectLoss() !== undefined || this.#stop.signal.aborted;
    await lease[Symbol.asyncDispose]();
    this.#term = undefined;
    if (hadToEnd) {
      if (failure && !isEnd(failure.error, lease)) this.context.telemetry.backgroundError(this.label, failure.error);
      return;
    }
    const ledMs = this.context.clock.mono() - since;
    if (ledMs > LONGEST_PAUSE_MS) this.#earlyEnds = 0;
    const pauseMs = exponentialDelay(this.#earlyEnds++, SHORTEST_PAUSE_MS, LONGEST_PAUSE_MS);
    this.#warn(ledMs, pauseMs, failure);
    await this.#wait.pause(pauseMs);
  }

  async #serve(lease: HeldLease): Promise<{ readonly error: unknown } | undefined> {
    try {
      await runWithLeases(this.locker, [lease], () => this.work(lease));
      return undefined;
    } catch (error) {
      return { error };
    }
  }

  #warn(ledMs: number, pauseMs: number, failure: { readonly error: unknown } | undefined): void {
    const led = `The leader of ${JSON.stringify(this.key)}`;
    const after = `after ${String(Math.round(ledMs))} ms`;
    const again = `It gives the role back, and stands for it again in ${String(pauseMs / 1000)} s.`;
    if (failure) {
      const { error } = failure;
      warn('LEADER', `${led} failed ${after}. ${again}`, String(error instanceof Error ? error.stack : error));
    } else {
      const advice = 'Its function must last as long as it leads: until `lease.signal` aborts.';
      warn('LEADER', `${led} returned ${after}. ${again} ${advice}`);
    }
  }
}

/** Whether work has ended with that because its lease did. */
function isEnd(error: unknown, { signal }: HeldLease): boolean {
  const causes = [error, (error as { readonly cause?: unknown } | undefined)?.cause];
  return causes.some(
    (cause) => cause === signal.reason || cause instanceof LockLostError || cause instanceof LockShutdownError,
  );
}
