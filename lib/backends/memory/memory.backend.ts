import { setImmediate } from 'node:timers/promises';
import type {
  AcquireRequest,
  Busy,
  Hold,
  LockBackend,
  ReleaseRequest,
  StoredHold,
  Wish,
} from '../../core/contract/backend.js';
import { assertKnownOptions } from '../../core/contract/known-options.js';
import { type Clock, systemClock } from '../../core/util/clock.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { YoungMap } from '../../core/util/young-map.js';
import { MemoryMarks } from './memory.marks.js';
import { SharedHolders } from './shared-holders.js';

/** Options of {@link memory}. */
export interface MemoryOptions {
  /** Confirms that the application runs as a single process. Without this option, `memory()` throws in production. */
  readonly singleProcess?: boolean | undefined;
  /** The clock that leases and fencing tokens follow. Defaults to the system clock; tests can pass a fake one. */
  readonly clock?: Clock | undefined;
}

/**
 * Creates a backend that keeps locks in the memory of this process. It does not lock across processes, so use it for
 * tests, for development, and for applications that run as a single process.
 *
 * @throws LockOptionsError if an option is unknown or invalid, or if `NODE_ENV` is `production` and `singleProcess` is
 * not `true`
 */
export function memory(options: MemoryOptions = {}): LockBackend {
  assertKnownOptions(options, ['singleProcess', 'clock']);
  const { singleProcess = false, clock } = options;
  if (typeof singleProcess !== 'boolean') throw new LockOptionsError('singleProcess', 'must be true or false.');
  if (clock !== undefined && typeof (clock as Clock | null)?.mono !== 'function')
    throw new LockOptionsError('clock', 'must be a Clock: an object with mono(), wall() and setTimer().');
  if (process.env['NODE_ENV'] === 'production' && !singleProcess) {
    throw new LockOptionsError(
      'backend',
      'is the memory backend, which does not lock across processes. In production, use a shared backend such as Redis ' +
        'or PostgreSQL. If the application runs as a single process, use `memory({ singleProcess: true })`.',
    );
  }
  return new MemoryBackend(clock);
}

/** A key that is held exclusively, or that was released but stays locked until `minHold` has passed. */
interface ExclusiveEntry {
  /** `undefined` once the key has been released. */
  owner: string | undefined;
  /** When the key becomes free, in monotonic ms. */
  expiresAt: number;
  /** The highest fencing token that may have been used. */
  lastToken: number;
  readonly hold: Hold;
}

type Entry = ExclusiveEntry | SharedHolders;

/** A pending call of `freed()`. */
interface KeyWaiter {
  readonly wake: () => void;
  readonly isExclusive: boolean;
}

const EXCLUSIVE: Wish = { mode: 'exclusive' };
const MIN_SWEEP_SIZE = 1024;

/** The in-memory backend that {@link memory} creates. It is also the reference implementation of `LockBackend`. */
export class MemoryBackend implements LockBackend {
  readonly name = 'memory';
  readonly waits = false;
  readonly shares = true;
  readonly ownsConnections = true;
  readonly maxTurns = 2 ** 16;
  readonly marks: MemoryMarks;
  readonly #clock: Clock;
  readonly #entries = new YoungMap<string, Entry>();
  readonly #waiters = new Map<string, Set<KeyWaiter>>();
  /** The highest token of any removed entry. New tokens start above it, so a free key needs no entry. */
  #tokenFloor = 0;
  #nextSweepSize = MIN_SWEEP_SIZE;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
    this.marks = new MemoryMarks(clock);
  }

  /** The number of stored entries: locked keys, keys with waiters, and expired keys that have not been swept yet. */
  get size(): number {
    return this.#entries.size + this.#waiters.size;
  }

  acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const now = this.#clock.mono();
    const existing = this.#getLiveEntry(request.key, now);
    if (request.mode === 'shared') return Promise.resolve(this.#acquireShared(request, existing, now));
    const entry = existing ?? this.#grantExclusive(request, now);
    return Promise.resolve(
      !(entry instanceof SharedHolders) && entry.owner === request.owner ? entry.hold : busy(entry.expiresAt - now),
    );
  }

  freed(key: string, signal: AbortSignal, _since?: number, wish = EXCLUSIVE): Promise<void> {
    if (signal.aborted || this.#isFreeFor(key, wish)) return Promise.resolve();
    return new Promise((resolve) => {
      const waiters = this.#waiters.get(key) ?? new Set();
      const wake = () => {
        signal.removeEventListener('abort', wake);
        waiters.delete(waiter);
        if (waiters.size === 0) this.#waiters.delete(key);
        // Shared waiters may have been blocked only by the exclusive waiter that is giving up.
        else if (signal.aborted && waiter.isExclusive) this.#wakeWaiters(key);
        resolve();
      };
      const waiter: KeyWaiter = { wake, isExclusive: wish.mode === 'exclusive' };
      this.#waiters.set(key, waiters.add(waiter));
      signal.addEventListener('abort', wake);
    });
  }

  async abandon(key: string, owner: string): Promise<void> {
    const now = this.#clock.mono();
    const entry = this.#getLiveEntry(key, now);
    const hold =
      entry instanceof SharedHolders ? entry.findLive(owner, now)?.hold : entry?.owner === owner && entry.hold;
    if (hold) await hold.release({ used: hold.count });
  }

  inspect(key: string): Promise<StoredHold[]> {
    const now = this.#clock.mono();
    const entry = this.#getLiveEntry(key, now);
    if (entry instanceof SharedHolders) return Promise.resolve(entry.describe(now));
    const token = entry?.owner === undefined ? undefined : entry.hold.first;
    return Promise.resolve(entry ? [{ mode: 'exclusive', token, remainingMs: entry.expiresAt - now }] : []);
  }

  ping(): Promise<void> {
    return Promise.resolve();
  }

  #getLiveEntry(key: string, now: number): Entry | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined || now < entry.expiresAt) return entry;
    this.#removeEntry(key, entry);
    return undefined;
  }

  #removeEntry(key: string, entry: Entry): void {
    this.#tokenFloor = Math.max(this.#tokenFloor, entry.lastToken);
    this.#entries.delete(key);
  }

  #grantExclusive({ key, owner, leaseMs, turns }: AcquireRequest, now: number): ExclusiveEntry {
    const first = this.#nextToken(this.#tokenFloor);
    const hold: Hold = {
      first: BigInt(first),
      count: turns,
      deadline: deadlineOf(now, leaseMs),
      renew: (renewedMs) => Promise.resolve(this.#renew(key, entry, renewedMs)),
      release: (request) => this.#releaseAndYield(key, () => this.#release(key, entry, request)),
    };
    const entry: ExclusiveEntry = { owner, expiresAt: now + leaseMs, lastToken: first + turns - 1, hold };
    this.#addEntry(key, entry, now);
    return entry;
  }

  #acquireShared(
    { key, owner, leaseMs, turns, permits }: AcquireRequest,
    existing: Entry | undefined,
    now: number,
  ): Hold | Busy {
    if (existing !== undefined && !(existing instanceof SharedHolders)) return busy(existing.expiresAt - now);
    const holders = existing ?? new SharedHolders(this.#tokenFloor);
    const ownHolder = holders.findLive(owner, now);
    if (ownHolder) return ownHolder.hold;
    if (this.#hasExclusiveWaiter(key)) return busy(holders.expiresAt - now);
    const requestedLimit = permits ?? Infinity;
    const availableAt = holders.availableAt(requestedLimit, now);
    if (availableAt > now) return busy(availableAt - now);
    const first = this.#nextToken(holders.lastToken);
    const isStillHeld = (at: number): boolean =>
      this.#getLiveEntry(key, at) === holders && holders.findLive(owner, at) === holder;
    const effectiveLimit = holders.effectiveLimit(requestedLimit);
    const hold: Hold = {
      first: BigInt(first),
      count: turns,
      deadline: deadlineOf(now, leaseMs),
      permits: effectiveLimit < requestedLimit ? effectiveLimit : undefined,
      renew: (renewedMs) => {
        const at = this.#clock.mono();
        if (!isStillHeld(at)) return Promise.resolve(false);
        holder.endsAt = at + renewedMs;
        return Promise.resolve(deadlineOf(at, renewedMs));
      },
      release: ({ keepMs = 0 }) =>
        this.#releaseAndYield(key, () => {
          const at = this.#clock.mono();
          if (!isStillHeld(at)) return false;
          holders.release(owner, at, keepMs);
          if (holders.expiresAt <= at) this.#removeEntry(key, holders);
          this.#wakeWaiters(key);
          return true;
        }),
      ...(permits === undefined ? { admits: () => Promise.resolve(!this.#hasExclusiveWaiter(key)) } : {}),
    };
    const holder = { endsAt: now + leaseMs, permits: requestedLimit, hold };
    holders.add(owner, holder);
    holders.lastToken = first + turns - 1;
    if (existing === undefined) this.#addEntry(key, holders, now);
    return hold;
  }

  #addEntry(key: string, entry: Entry, now: number): void {
    if (this.#entries.size >= this.#nextSweepSize) this.#sweep(now);
    this.#entries.set(key, entry);
  }

  /** Tokens are based on the wall clock in µs, so that they keep increasing after the process restarts. */
  #nextToken(lastToken: number): number {
    return Math.max(lastToken + 1, Math.floor(this.#clock.wall() * 1000));
  }

  /**
   * If the key has waiters, delays the result so that they retry first. Otherwise the releasing caller would always
   * reacquire the key before them.
   */
  #releaseAndYield(key: string, release: () => boolean): Promise<boolean> {
    const hasWaiters = this.#waiters.has(key);
    const released = release();
    return hasWaiters ? setImmediate(released) : Promise.resolve(released);
  }

  #renew(key: string, entry: ExclusiveEntry, leaseMs: number): number | false {
    const now = this.#clock.mono();
    if (this.#getLiveEntry(key, now) !== entry || entry.owner === undefined) return false;
    entry.expiresAt = now + leaseMs;
    return deadlineOf(now, leaseMs);
  }

  #release(key: string, entry: ExclusiveEntry, { used, keepMs = 0 }: ReleaseRequest): boolean {
    const now = this.#clock.mono();
    if (this.#getLiveEntry(key, now) !== entry || entry.owner === undefined) return false;
    entry.owner = undefined;
    entry.lastToken -= entry.hold.count - used;
    entry.expiresAt = now + keepMs;
    if (keepMs <= 0) this.#removeEntry(key, entry);
    // Wake the waiters even if the key stays locked: they may be sleeping until the original, later expiry.
    this.#wakeWaiters(key);
    return true;
  }

  #wakeWaiters(key: string): void {
    const waiters = this.#waiters.get(key);
    if (!waiters) return;
    const hasNoSharedHolders = !(this.#getLiveEntry(key, this.#clock.mono()) instanceof SharedHolders);
    for (const { wake, isExclusive } of waiters)
      if (hasNoSharedHolders || (!isExclusive && !this.#hasExclusiveWaiter(key))) wake();
  }

  #hasExclusiveWaiter(key: string): boolean {
    for (const { isExclusive } of this.#waiters.get(key) ?? []) if (isExclusive) return true;
    return false;
  }

  #isFreeFor(key: string, { mode, permits = Infinity }: Wish): boolean {
    const now = this.#clock.mono();
    const entry = this.#getLiveEntry(key, now);
    if (entry === undefined) return true;
    const mayShare = mode === 'shared' && entry instanceof SharedHolders && !this.#hasExclusiveWaiter(key);
    return mayShare && entry.availableAt(permits, now) <= now;
  }

  /** Removes expired entries that were never requested again. It needs no timer: it runs when the map has doubled. */
  #sweep(now: number): void {
    for (const key of this.#entries.keys()) this.#getLiveEntry(key, now);
    this.#nextSweepSize = Math.max(MIN_SWEEP_SIZE, 2 * this.#entries.size);
  }
}

function busy(remainingMs: number): Busy {
  return { busy: true, remainingMs };
}
