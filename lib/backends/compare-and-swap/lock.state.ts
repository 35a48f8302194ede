import type { StoredHold, Wish } from '../../core/contract/backend.js';
import {
  type Expiry,
  type Holder,
  type LockRecord,
  MAX_RELEASED,
  RELEASED_DIGEST_LENGTH,
  type Waiter,
} from './lock.record.js';
import type { LateWriteListener } from './record.store.js';
import type { Rival } from './write.throttle.js';

/** One attempt to acquire a key. */
export interface Attempt extends Wish {
  /** The digest of the owner ID. */
  readonly owner: string;
  readonly leaseMs: number;
  readonly turns: number;
  /** Whether to join the queue, or to stay in it, if the key is busy. */
  readonly joinsQueue: boolean;
}

/** Identifies a hold in a record. */
export interface Grant {
  readonly owner: string;
  readonly firstToken: number;
  readonly tokenCount: number;
  /** The effective permit limit, if it is lower than the requested one. */
  readonly lowerPermits: number | undefined;
}

/** The result of an attempt on a busy key. */
export interface Refusal {
  readonly busy: true;
  /** The time until the last of the current holds expires, or the first one for a permit. */
  readonly remainingMs: number | undefined;
  /** The number of waiters ahead of the owner. */
  readonly position: number;
}

/**
 * A queue entry expires unless its waiter refreshes it, so that a crashed waiter blocks the queue only briefly. Entries
 * further back last longer, which limits the rate of writes to a long queue.
 */
const MIN_WAITER_TTL_MS = 3_000;
const MAX_WAITER_TTL_MS = 10_000;
const WAITER_TTL_PER_POSITION_MS = 200;
/** The share of a lease that is left when its holder starts to renew it, at the earliest. */
const RENEWAL_DUE_AT = 0.7;
/** A holder with a longer lease gets priority for only as long as one with this lease. */
const MAX_ASSUMED_LEASE_MS = 10_000;

/**
 * The locking rules, as changes to the record of one key. `LockUpdater` removes the expired entries, runs a batch of
 * operations on this object, and then writes the record if `isChanged` is set. The operations do no I/O, and each can
 * be repeated: an operation whose write has an unknown outcome is simply run again on the current record.
 */
export class LockState {
  /** Whether the record must be written for the results of the operations to be true. */
  isChanged = false;
  /** One listener for each renewal in the write. It is called if the store confirms the write after its timeout. */
  readonly lateWriteListeners: LateWriteListener[] = [];
  /** Whether an operation renews or ends a hold. */
  #servesHolder = false;
  #joinsCrowd = false;
  #rival: Rival | undefined;

  /**
   * @param now the server's time, which may be an estimate. It is never used for the expiry of a lease
   * @param minToken the lower limit of a new fencing token: the server's time in µs
   * @param capacity the maximum number of holders, and of waiters
   * @param minWaiterTtlMs the shortest life of a queue entry that leaves enough time to refresh it on this store
   * @param crowdSize the number of waiters whose writes noticeably delay a handoff on this store
   */
  constructor(
    private readonly record: LockRecord,
    private readonly now: number,
    private readonly minToken: number,
    private readonly capacity: number,
    private readonly minWaiterTtlMs: number,
    private readonly crowdSize: number,
  ) {}

  get servesHolder(): boolean {
    return this.#servesHolder;
  }

  /** The write of another process that must get a chance before this one, if any. */
  get yieldsTo(): Rival | undefined {
    return this.#servesHolder ? undefined : this.#rival;
  }

  /** Whether the write only joins a long queue, so that nothing is lost if it comes much later. */
  get canWait(): boolean {
    return this.#joinsCrowd && !this.#servesHolder;
  }

  /** The shortened owner digests of the latest releases. */
  get releases(): readonly string[] {
    return this.record.released;
  }

  acquire(attempt: Attempt): Grant | Refusal {
    const { holders, waiters } = this.record;
    const existing = holders.find(({ owner }) => owner === attempt.owner);
    if (existing) return this.#startLease(existing, attempt);
    if (holders.some((holder) => this.#isRenewalDue(holder, attempt.leaseMs))) this.#rival = 'renewal';
    const index = waiters.findIndex(({ owner }) => owner === attempt.owner);
    const ahead = index < 0 ? waiters : waiters.slice(0, index);

    // The waiters ahead count as holders, so that a request never takes what an earlier one is waiting for.
    if (holders.length + ahead.length < this.capacity && canCoexist(attempt, [...holders, ...ahead])) {
      return this.#grant(attempt);
    }

    const position = ahead.length;
    // If many processes join the queue at once, they must leave time for the holder's release. So a newcomer to a long
    // queue yields if the last write was another waiter's.
    this.#joinsCrowd = index < 0 && waiters.length >= this.crowdSize;
    if (this.#joinsCrowd && waiters.some(({ expiry }) => expiry.isFromLastWrite)) this.#rival ??= 'handoff';
    if (attempt.joinsQueue) this.#keepInQueue(attempt, waiters[index], position);
    const expiries = holders.map(({ expiry }) => expiry.at - this.now);
    const waitsForPermit = attempt.permits !== undefined && holders[0]?.mode === 'shared';
    const remainingMs = waitsForPermit ? Math.min(...expiries) : Math.max(...expiries);
    return { busy: true, remainingMs: holders.length > 0 ? remainingMs : undefined, position };
  }

  renew(grant: Grant, leaseMs: number, onLateWrite: LateWriteListener): boolean {
    const holder = this.#findHolder(grant);

    if (holder) {
      this.#expireAfterWrite(holder, leaseMs);
      this.lateWriteListeners.push(onLateWrite);
    }

    this.#servesHolder = true;
    return holder !== undefined;
  }

  /**
   * @returns whether the hold has been released, now or by an earlier attempt. `undefined` if the hold is gone, and later
   * releases may have displaced it from the record's list
   */
  release(grant: Grant, usedTokens: number, keepMs: number): boolean | undefined {
    const { record } = this;
    const holder = this.#findHolder(grant);
    this.#servesHolder = true;

    if (!holder) {
      if (record.released.includes(shorten(grant.owner))) return true;
      return record.released.length < MAX_RELEASED ? false : undefined;
    }

    // Give the unused tokens back, unless a later grant has reserved tokens after them.
    if (record.lastToken === holder.firstToken + holder.tokenCount - 1) {
      record.lastToken = holder.firstToken + Math.min(usedTokens, holder.tokenCount) - 1;
    }

    record.released = [...record.released, shorten(grant.owner)].slice(-MAX_RELEASED);

    if (keepMs > 0) {
      holder.owner = null;
      this.#expireAfterWrite(holder, keepMs);
    } else {
      record.holders = record.holders.filter((other) => other !== holder);
    }

    this.isChanged = true;
    return true;
  }

  /**
   * Removes the owner's hold or queue entry. It writes even if there is none, because the new version makes a swap of
   * this owner fail if that swap is still on its way to the store.
   *
   * A write of another process has the same effect, so no write is needed after two lost races (swaps that failed
   * because the record had changed). One lost race proves nothing, because the cached record may just have been old.
   */
  abandon(owner: string, lostRaces: number): void {
    const { holders, waiters } = this.record;
    if (lostRaces > 1 && ![...holders, ...waiters].some((entry) => entry.owner === owner)) return;
    this.record.waiters = waiters.filter((waiter) => waiter.owner !== owner);
    this.record.holders = holders.filter((holder) => holder.owner !== owner);
    // An entry in a short queue would soon block the waiters behind it, so its removal does not yield.
    const isUrgent = this.record.waiters.length < waiters.length && waiters.length < this.crowdSize;
    if (this.record.holders.length > 0 && !isUrgent) this.#rival ??= 'handoff';
    this.isChanged = true;
  }

  isHeldBy(owner: string): boolean {
    return this.record.holders.some((holder) => holder.owner === owner);
  }

  hasExclusiveWaiter(): boolean {
    return this.record.waiters.some(({ mode }) => mode === 'exclusive');
  }

  listHolds(): StoredHold[] {
    return this.record.holders.map(({ mode, firstToken, expiry }) => ({
      mode,
      token: BigInt(firstToken),
      remainingMs: expiry.at - this.now,
    }));
  }

  /**
   * Estimates whether another holder is about to renew. The record does not store the length of its lease. The callers
   * of one key usually agree on that length, and it is at most the time from the grant to the expiry. The first token
   * gives the time of the grant in µs.
   */
  #isRenewalDue({ expiry, firstToken }: Holder, ownLeaseMs: number): boolean {
    const leaseMs = Math.min(ownLeaseMs, expiry.at - firstToken / 1000, MAX_ASSUMED_LEASE_MS);
    return expiry.at - this.now < leaseMs * RENEWAL_DUE_AT;
  }

  #grant(attempt: Attempt): Grant {
    const { record } = this;
    const { owner, mode, permits, turns: tokenCount } = attempt;
    const firstToken = Math.max(record.lastToken + 1, this.minToken);
    const holder: Holder = { owner, mode, permits, expiry: { at: this.now }, firstToken, tokenCount };
    record.lastToken = firstToken + tokenCount - 1;
    record.holders.push(holder);
    record.released = record.released.filter((digest) => digest !== shorten(owner));
    record.waiters = record.waiters.filter((waiter) => waiter.owner !== owner);
    return this.#startLease(holder, attempt);
  }

  /** A retried request also starts its lease again, so that its deadline can be counted from this write. */
  #startLease(holder: Holder, { owner, leaseMs, permits }: Attempt): Grant {
    this.#expireAfterWrite(holder, leaseMs);
    const limit = getPermitLimit(this.record.holders);
    const lowerPermits = permits !== undefined && limit < permits ? limit : undefined;
    return { owner, firstToken: holder.firstToken, tokenCount: holder.tokenCount, lowerPermits };
  }

  /** If the queue is full, the owner waits outside it, and tries to join at each attempt. */
  #keepInQueue({ owner, mode, permits }: Attempt, existing: Waiter | undefined, position: number): void {
    const usualTtlMs = Math.min(MIN_WAITER_TTL_MS + position * WAITER_TTL_PER_POSITION_MS, MAX_WAITER_TTL_MS);
    const ttlMs = Math.max(usualTtlMs, this.minWaiterTtlMs);

    if (existing) {
      // Stop yielding when the entry is about to expire. A crashed holder stays due for renewal for longer than an
      // entry lasts, so the waiter would lose its place.
      if (existing.expiry.at - this.now < ttlMs / 3) this.#rival = undefined;
      if (existing.expiry.at - this.now < (ttlMs * 2) / 3) this.#expireAfterWrite(existing, ttlMs);
    } else if (position < this.capacity) {
      const waiter: Waiter = { owner, mode, permits, expiry: { at: this.now } };
      this.record.waiters.push(waiter);
      this.#expireAfterWrite(waiter, ttlMs);
    }
  }

  #expireAfterWrite(entry: { expiry: Expiry }, ms: number): void {
    entry.expiry = { at: this.now + ms, afterWriteMs: Math.ceil(ms) };
    this.isChanged = true;
  }

  #findHolder({ owner, firstToken }: Grant): Holder | undefined {
    return this.record.holders.find((holder) => holder.owner === owner && holder.firstToken === firstToken);
  }
}

function canCoexist(request: Wish, others: readonly Wish[]): boolean {
  if (others.length === 0) return true;
  const all = [request, ...others];
  return all.every(({ mode }) => mode === 'shared') && all.length <= getPermitLimit(all);
}

function getPermitLimit(entries: readonly Wish[]): number {
  return Math.min(...entries.map(({ permits }) => permits ?? Infinity));
}

function shorten(owner: string): string {
  return owner.slice(0, RELEASED_DIGEST_LENGTH);
}
