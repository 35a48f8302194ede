import type { Clock } from '../../../lib/core/util/clock.js';
import { isLockError, OPERATION_TIMEOUT_MS } from '../../../lib/core/index.js';
import type { Wish } from './commands.js';
import type { Actor } from './play.js';
import { LONGEST_HOP_MS } from './network.js';
import type { Verdicts } from './verdicts.js';

/** What core adds to a wait for a try that is under way. */
const GRACE_MS = 50;

/** One call of a user, from its beginning to its outcome. */
export interface Call<M extends Actor = Actor> {
  readonly member: M;
  readonly key: string;
  readonly wish: Wish;
  readonly since: number;
  readonly leaving: AbortController;
  /** Others of its process were before it. */
  readonly isBehind: boolean;
  /** The longest lease of this call and of those that were in its line before it: the line may have asked for that one. */
  readonly longestLease: number;
}

/** What is known of who has a key. */
export interface Occupancy {
  worldsOf(key: string): { mayBeTakenSince(then: number): boolean };
}

/** Calls under way, and whether each may end as it does. */
export class Calls<M extends Actor> {
  readonly #pending = new Set<Call<M>>();

  constructor(
    private readonly world: Clock,
    private readonly watch: Occupancy,
    private readonly verdicts: Verdicts,
  ) {}

  /** Whose process still lives. */
  get pending(): Call<M>[] {
    return [...this.#pending].filter(({ member }) => !member.isDead);
  }

  begin(member: M, key: string, wish: Wish, isHeld: boolean): Call<M> {
    const leaving = new AbortController();
    const line = this.pending.filter((other) => other.member === member && other.key === key);
    const isBehind = isHeld || line.length > 0;
    const longestLease = Math.max(wish.lease, ...line.map((other) => other.longestLease));
    const call: Call<M> = { member, key, wish, since: this.world.mono(), leaving, isBehind, longestLease };
    this.#pending.add(call);
    return call;
  }

  /** It got its lease: the rest is the lease's. */
  served(call: Call<M>): void {
    this.#pending.delete(call);
    this.verdicts.count('granted');
    if (call.leaving.signal.aborted) this.verdicts.break('R26: granted after it was aborted');
  }

  refused(call: Call<M>, error: unknown): void {
    this.#pending.delete(call);
    if (!isLockError(error)) {
      this.verdicts.break(`throws ${String(error)}`);
      return;
    }
    this.verdicts.count(error.code);
    if (!this.#may(call, error.code)) this.verdicts.break(`${call.key}: ${error.code} for nothing`);
  }

  /** The caller got `undefined`. */
  busy(call: Call<M>): void {
    this.#pending.delete(call);
    this.verdicts.count('busy');
    if (!this.#may(call, 'LOCK_BUSY')) this.verdicts.break(`${call.key}: busy, and nobody has it`);
  }

  /** A caller whose process is well does not wait for a key that is free. */
  check(holds: (member: M, key: string) => boolean): void {
    for (const call of this.pending) {
      const { member, key, since, longestLease } = call;
      // Who has missed the word that a key is free looks again as often as the head of the line would be renewed.
      const boundMs = OPERATION_TIMEOUT_MS + longestLease;
      const now = this.world.mono();
      if (now - since < boundMs || member.isTroubledWithin(boundMs) || !member.isRunning) continue;
      const mayBeTaken = this.watch.worldsOf(key).mayBeTakenSince(now - boundMs) || holds(member, key);
      if (!mayBeTaken) this.verdicts.break(`${key}: waits, and nobody has it`);
    }
  }

  #may({ member, key, wish, since, leaving, isBehind }: Call<M>, code: string): boolean {
    const now = this.world.mono();
    // A fault before it began may still hold up the line that it stands in.
    const isTroubled = member.isTroubledWithin(now - since + 2 * OPERATION_TIMEOUT_MS);
    const mayBeTaken = this.watch.worldsOf(key).mayBeTakenSince(since);
    switch (code) {
      case 'LOCK_BUSY':
        return mayBeTaken || isBehind;
      case 'LOCK_TIMEOUT': {
        const waited = now - since;
        if (waited < wish.wait) return false;
        return isTroubled || ((mayBeTaken || isBehind) && waited <= wish.wait + GRACE_MS + 2 * LONGEST_HOP_MS);
      }
      case 'LOCK_BACKEND':
        return isTroubled;
      case 'LOCK_ABORTED':
        return leaving.signal.aborted;
      case 'LOCK_SHUTDOWN':
        return member.isClosing;
      default:
        return false;
    }
  }
}
