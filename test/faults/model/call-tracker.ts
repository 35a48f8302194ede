import type { Clock } from '../../../lib/core/util/clock.js';
import { isLockError, OPERATION_TIMEOUT_MS } from '../../../lib/core/index.js';
import type { Wish } from './commands.js';
import type { Actor } from './play.js';
import { LONGEST_HOP_MS } from './network.js';
import type { Verdicts } from './verdicts.js';

/** How long after the wait timeout the core still accepts the reply to an attempt that is in flight. */
const GRACE_MS = 50;

/** One call to `acquire()`, `tryAcquire()` or `using()`, until it gets a lease or fails. */
export interface Call<M extends Actor = Actor> {
  readonly member: M;
  readonly key: string;
  readonly wish: Wish;
  readonly since: number;
  readonly leaving: AbortController;
  /** Whether a holder or another waiter in the same process was ahead of this call. */
  readonly isBehind: boolean;
  /**
   * The longest lease of this call and of the calls ahead of it in the local queue. The queue may have requested that
   * lease.
   */
  readonly longestLease: number;
}

/** Reports whether a key may have been held. */
export interface Occupancy {
  worldsOf(key: string): { mayBeTakenSince(then: number): boolean };
}

/** Tracks the pending calls, and checks that each outcome has a valid cause. */
export class Calls<M extends Actor> {
  readonly #pending = new Set<Call<M>>();

  constructor(
    private readonly world: Clock,
    private readonly watch: Occupancy,
    private readonly verdicts: Verdicts,
  ) {}

  /** The pending calls of live processes. */
  get pending(): Call<M>[] {
    return [...this.#pending].filter(({ member }) => !member.isDead);
  }

  begin(member: M, key: string, wish: Wish, isHeld: boolean): Call<M> {
    const leaving = new AbortController();
    const queue = this.pending.filter((other) => other.member === member && other.key === key);
    const isBehind = isHeld || queue.length > 0;
    const longestLease = Math.max(wish.lease, ...queue.map((other) => other.longestLease));
    const call: Call<M> = { member, key, wish, since: this.world.mono(), leaving, isBehind, longestLease };
    this.#pending.add(call);
    return call;
  }

  /** Records that the call got a lease. The lease checker takes over from here. */
  served(call: Call<M>): void {
    this.#pending.delete(call);
    this.verdicts.count('granted');
    if (call.leaving.signal.aborted) this.verdicts.break('R26: a call was granted a lease after it was aborted');
  }

  refused(call: Call<M>, error: unknown): void {
    this.#pending.delete(call);
    if (!isLockError(error)) {
      this.verdicts.break(`A call failed with an unexpected error: ${String(error)}`);
      return;
    }
    this.verdicts.count(error.code);
    if (!this.#isErrorJustified(call, error.code))
      this.verdicts.break(`${call.key}: a call failed with ${error.code} without a cause`);
  }

  /** Records that `tryAcquire()` returned `undefined`. */
  busy(call: Call<M>): void {
    this.#pending.delete(call);
    this.verdicts.count('busy');
    if (!this.#isErrorJustified(call, 'LOCK_BUSY')) this.verdicts.break(`${call.key}: a free key was reported as busy`);
  }

  /** Checks that no caller in a healthy process keeps waiting for a free key. */
  check(holds: (member: M, key: string) => boolean): void {
    for (const call of this.pending) {
      const { member, key, since, longestLease } = call;
      // A waiter that misses the wake-up notification polls at the renewal interval of the first call in its local
      // queue.
      const maxDelayMs = OPERATION_TIMEOUT_MS + longestLease;
      const now = this.world.mono();
      if (now - since < maxDelayMs || member.isTroubledWithin(maxDelayMs) || !member.isRunning) continue;
      const mayBeTaken = this.watch.worldsOf(key).mayBeTakenSince(now - maxDelayMs) || holds(member, key);
      if (!mayBeTaken) this.verdicts.break(`${key}: a caller is still waiting for a free key`);
    }
  }

  #isErrorJustified({ member, key, wish, since, leaving, isBehind }: Call<M>, code: string): boolean {
    const now = this.world.mono();
    // A fault from before the call can still delay the local queue.
    const hadFault = member.isTroubledWithin(now - since + 2 * OPERATION_TIMEOUT_MS);
    const mayBeTaken = this.watch.worldsOf(key).mayBeTakenSince(since);
    switch (code) {
      case 'LOCK_BUSY':
        return mayBeTaken || isBehind;
      case 'LOCK_TIMEOUT': {
        const waitedMs = now - since;
        if (waitedMs < wish.wait) return false;
        return hadFault || ((mayBeTaken || isBehind) && waitedMs <= wish.wait + GRACE_MS + 2 * LONGEST_HOP_MS);
      }
      case 'LOCK_BACKEND':
        return hadFault;
      case 'LOCK_ABORTED':
        return leaving.signal.aborted;
      case 'LOCK_SHUTDOWN':
        return member.isClosing;
      default:
        return false;
    }
  }
}
