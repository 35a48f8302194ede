import { type AcquireRequest, type Busy, type Hold, isBusy, type LockBackend, type Wish } from 'nestjs-locked/core';
import type { BackendEvent } from '../history/event.js';
import { type Recorder, toSharedTime } from '../history/recorder.js';
import type { DecisionClock } from './decision.clock.js';

/** A hold's deadline, and the latest time at which its holder must be notified of a loss, in monotonic ms. */
interface Bounds {
  readonly deadline: number;
  readonly safeUntil: number;
}

/** A current or past hold of this process. */
interface RecordedHold {
  readonly owner: string;
  readonly first: bigint;
  readonly count: number;
  bounds(): Bounds;
}

/** How many earlier holds are remembered for each key. */
const MAX_HOLDS = 8;

/**
 * Wraps a backend, records its requests and replies in the history, and tracks the deadlines of this process's holds.
 */
export class RecordingBackend implements LockBackend {
  readonly name: string;
  readonly waits: boolean;
  readonly shares: boolean;
  readonly keepsPlaces: (leaseMs: number) => boolean;
  readonly maxTurns: number;
  readonly hasTimeouts: boolean;
  readonly freed?: NonNullable<LockBackend['freed']>;
  readonly marks?: NonNullable<LockBackend['marks']>;
  /** By key. */
  readonly #holds = new Map<string, RecordedHold[]>();

  constructor(
    private readonly real: LockBackend,
    private readonly recorder: Recorder,
    private readonly clock: DecisionClock,
  ) {
    this.name = real.name;
    this.waits = real.waits;
    this.shares = real.shares ?? false;
    this.keepsPlaces = (leaseMs) => real.keepsPlaces?.(leaseMs) ?? false;
    this.maxTurns = real.maxTurns;
    this.hasTimeouts = real.hasTimeouts ?? false;
    const { freed, marks } = real;
    if (marks) this.marks = marks;
    if (freed) this.freed = (...wait) => freed.apply(real, wait);
  }

  /**
   * Finds the hold that issued a token. Some backends give all shared holders the same token; then the latest deadline
   * applies.
   */
  findHold(key: string, token: bigint): RecordedHold {
    const matching = this.#holds
      .get(key)
      ?.filter(({ first, count }) => token >= first && token < first + BigInt(count));
    const hold = matching?.at(-1);
    if (!matching || !hold) throw new Error(`No hold of ${key} with token ${token} was recorded.`);
    const latest = (): Bounds =>
      matching.map(({ bounds }) => bounds()).reduce((a, b) => (b.deadline > a.deadline ? b : a));
    return matching.length === 1 ? hold : { ...hold, bounds: latest };
  }

  #remember(key: string, hold: RecordedHold): void {
    this.#holds.set(key, [...(this.#holds.get(key) ?? []).slice(-MAX_HOLDS), hold]);
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner, leaseMs } = request;
    const reply = await this.#record(
      'grant',
      key,
      owner,
      () => this.real.acquire(request),
      (hold) => (isBusy(hold) ? undefined : { ...getHoldBounds(hold, leaseMs), leaseMs: fullLeaseMs(hold, leaseMs) }),
    );
    if (isBusy(reply)) return reply;
    return this.#wrapHold(reply, key, owner, leaseMs);
  }

  abandon(key: string, owner: string, wish?: Wish): Promise<void> {
    return this.#record(
      'abandon',
      key,
      owner,
      () => this.real.abandon(key, owner, wish),
      () => undefined,
    );
  }

  ping(): Promise<void> {
    return this.real.ping();
  }

  async close(): Promise<void> {
    await this.real.close?.();
  }

  #wrapHold(hold: Hold, key: string, owner: string, leaseMs: number): Hold {
    let bounds = getHoldBounds(hold, leaseMs);
    const { first, count, grantedMs } = hold;
    const release: Hold['release'] = (options) =>
      this.#record(
        'release',
        key,
        owner,
        () => hold.release(options),
        () => undefined,
      );
    const admits = hold.admits && ((): Promise<boolean> => hold.admits!());
    // Without a watcher, Redis restores no lock.
    const watch: Hold['watch'] = (watcher) => hold.watch?.(watcher);
    const granted = {
      first,
      count,
      release,
      watch,
      ...(grantedMs !== undefined && { grantedMs }),
      ...(admits && { admits }),
    };
    if (!hold.renew) {
      this.#remember(key, { ...{ owner, first, count }, bounds: () => getHoldBounds(hold, leaseMs) });
      return {
        ...granted,
        get deadline() {
          return hold.deadline;
        },
        get isLost() {
          return hold.isLost ?? false;
        },
      };
    }
    this.#remember(key, { ...{ owner, first, count }, bounds: () => bounds });
    const recordRenewal = async (length: number, renew: () => Promise<number | false>): Promise<number | false> => {
      const until = await this.#record('renew', key, owner, renew, (reply) =>
        reply === false ? undefined : withMargin(reply, length),
      );
      if (until !== false && until > bounds.deadline) bounds = withMargin(until, length);
      return until;
    };
    const { renewal } = hold;
    return {
      ...granted,
      deadline: hold.deadline,
      ...(renewal && { renewal: recordRenewal(leaseMs, () => renewal) }),
      renew: (length) => recordRenewal(length, () => hold.renew!(length)),
    };
  }

  async #record<T>(
    request: BackendEvent['request'],
    key: string,
    owner: string,
    send: () => Promise<T>,
    getBounds: (reply: T) => (Bounds & { readonly leaseMs?: number }) | undefined,
  ): Promise<T> {
    const event = { op: 'backend', request, key, owner } as const;
    const decidedAt = toSharedTime(this.clock.decidedAt);
    this.recorder.add({ ...event, phase: 'invoke', ...(request === 'renew' && { decidedAt }) });
    try {
      const reply = await send();
      const bounds = getBounds(reply);
      const isRefusal = reply === false || (typeof reply === 'object' && reply !== null && 'busy' in reply);
      this.recorder.add({
        ...{ ...event, phase: isRefusal ? 'no' : 'ok' },
        ...(bounds && {
          ...bounds,
          deadline: toSharedTime(bounds.deadline),
          safeUntil: toSharedTime(bounds.safeUntil),
        }),
      });
      return reply;
    } catch (error) {
      this.recorder.add({ ...event, phase: 'fail' });
      throw error;
    }
  }
}

/** A hold that cannot be renewed lasts as long as its session, whatever lease was requested. */
function fullLeaseMs(hold: Hold, requestedMs: number): number {
  return hold.renew ? requestedMs : (hold.grantedMs ?? requestedMs);
}

/** States the margin itself, because a worker runs the bundle, which does not export it. */
function withMargin(deadline: number, lengthMs: number): Bounds {
  const marginMs = Math.min(Math.max(50, lengthMs / 10), lengthMs / 5);
  return { deadline, safeUntil: deadline - marginMs };
}

/** A provisional grant is shorter than the lease until its first renewal. A session has its own length. */
function getHoldBounds({ deadline, grantedMs, renew }: Hold, leaseMs: number): Bounds {
  const lengthMs = grantedMs ?? leaseMs;
  return withMargin(deadline, renew ? Math.min(lengthMs, leaseMs) : lengthMs);
}
