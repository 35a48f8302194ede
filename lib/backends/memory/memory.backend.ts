/*
 * Each locked key has an entry with its holders: one if the key is exclusive, or several if it is shared. No timers are
 * needed, because expired holders are dropped whenever an entry is read. Each operation reads and changes an entry
 * synchronously, which makes it atomic. A backend with a server needs a script or a transaction for that.
 */

import { setImmediate } from 'node:timers/promises';
import type {
  AcquireRequest,
  Busy,
  Hold,
  LockBackend,
  LockMode,
  ReleaseRequest,
  StoredHold,
  Wish,
} from '../../core/contract/backend.js';
import { assertKnownOptions, parseBoolean } from '../../core/contract/option-checks.js';
import { type Clock, systemClock } from '../../core/time/clock.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { nextPermitAt } from '../../core/backend/permits.js';
import { YoungMap } from '../../core/util/young-map.js';
import { checkEnvironment } from './environment.check.js';
import { type Holder, Holders } from './memory.holders.js';
import { MemoryMarks } from './memory.marks.js';

/** Options of {@link memory}. */
export interface MemoryOptions {
  /**
   * Confirms that the application runs as a single process. Without it, the backend is refused in production, in staging
   * and in a cluster's worker.
   */
  readonly singleProcess?: boolean | undefined;
  /** The clock that leases and fencing tokens follow. Defaults to the system clock; tests can pass a fake one. */
  readonly clock?: Clock | undefined;
}

const singleProcessBackends = new WeakSet<LockBackend>();

/**
 * Creates a backend that keeps locks in the memory of this process. It does not lock across processes, so use it for
 * tests, for development, and for applications that run as a single process.
 *
 * Each call creates an independent backend. To share locks between applications in one process, pass them the same
 * backend object.
 *
 * @throws LockOptionsError if an option is unknown or invalid, or if `NODE_ENV` is `production` and `singleProcess` is
 * not `true`
 */
export function memory(options: MemoryOptions = {}): LockBackend {
  assertKnownOptions(options, ['singleProcess', 'clock']);
  const { clock } = options;
  const singleProcess = parseBoolean('singleProcess', options.singleProcess ?? false);

  if (clock !== undefined && typeof (clock as Clock | null)?.mono !== 'function') {
    throw new LockOptionsError('clock', 'must be a Clock: an object with mono(), wall() and setTimer().');
  }

  const backend = new MemoryBackend(clock);
  if (singleProcess) singleProcessBackends.add(backend);
  else checkEnvironment(backend);
  return backend;
}

/** Whether the application has confirmed, with the options of this backend, that it runs as a single process. */
export function isSingleProcess(backend: LockBackend): boolean {
  return singleProcessBackends.has(backend);
}

interface Entry {
  readonly mode: LockMode;
  readonly holders: Holders;
  /** The highest fencing token that may have been used. */
  lastToken: number;
}

/** A pending call of `freed()`, with which the core waits until a busy key may be free. */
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
    const { key, owner, mode } = request;
    const now = this.#clock.mono();
    const entry = this.#getLiveEntry(key, now);
    // A repeated request gets the same hold.
    const holder = entry?.mode === mode ? entry.holders.find(owner) : undefined;
    if (holder) return Promise.resolve(holder.hold);
    const remainingMs = this.#getWaitMs(key, entry, request, now);
    return Promise.resolve(remainingMs === undefined ? this.#grant(request, entry, now) : { busy: true, remainingMs });
  }

  freed(key: string, signal: AbortSignal, _since?: number, wish = EXCLUSIVE): Promise<void> {
    const now = this.#clock.mono();
    const entry = this.#getLiveEntry(key, now);
    // An expiry wakes nobody. A shared request would retry without end behind an exclusive waiter that still sleeps.
    if (!entry) this.#wakeWaiters(key);
    if (signal.aborted || !entry || this.#getWaitMs(key, entry, wish, now) === undefined) return Promise.resolve();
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
    const entry = this.#getLiveEntry(key, this.#clock.mono());
    const hold = entry?.holders.find(owner)?.hold;
    await hold?.release({ used: hold.count });
  }

  inspect(key: string): Promise<StoredHold[]> {
    const now = this.#clock.mono();
    const entry = this.#getLiveEntry(key, now);
    const holds = entry?.holders.list().map(({ owner, hold, endsAt }) => ({
      mode: entry.mode,
      token: owner === undefined ? undefined : hold.first,
      remainingMs: endsAt - now,
    }));
    return Promise.resolve(holds ?? []);
  }

  ping(): Promise<void> {
    return Promise.resolve();
  }

  /** Drops the expired holders of the key, and its entry if no holder is left. */
  #getLiveEntry(key: string, now: number): Entry | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    entry.holders.dropExpired(now);
    if (entry.holders.size > 0) return entry;
    this.#tokenFloor = Math.max(this.#tokenFloor, entry.lastToken);
    this.#entries.delete(key);
    return undefined;
  }

  /** Returns how long the request must wait if nobody releases or renews, or `undefined` if it can be granted now. */
  #getWaitMs(
    key: string,
    entry: Entry | undefined,
    { mode, permits = Infinity }: Wish,
    now: number,
  ): number | undefined {
    // Shared requests wait behind an exclusive waiter, which would otherwise starve.
    const isBehindWaiter = mode === 'shared' && this.#hasExclusiveWaiter(key);
    if (entry === undefined) return isBehindWaiter ? 0 : undefined;
    const mayShare = mode === 'shared' && entry.mode === 'shared' && !isBehindWaiter;
    if (mayShare && entry.holders.size < Math.min(permits, entry.holders.limit)) return undefined;

    const holders = entry.holders.list();
    const availableAt = mayShare
      ? nextPermitAt(holders, permits, now)
      : Math.max(...holders.map(({ endsAt }) => endsAt));
    return availableAt > now ? availableAt - now : undefined;
  }

  #grant(request: AcquireRequest, existing: Entry | undefined, now: number): Hold {
    const { key, owner, mode, leaseMs, turns, permits = Infinity } = request;
    const entry = existing ?? this.#addEntry(key, mode, now);
    const first = this.#nextToken(entry.lastToken);
    const { limit } = entry.holders;
    const isReader = mode === 'shared' && request.permits === undefined;
    const hold: Hold = {
      first: BigInt(first),
      count: turns,
      deadline: deadlineOf(now, leaseMs),
      permits: limit < permits ? limit : undefined,
      renew: (renewedMs) => Promise.resolve(this.#renew(entry, holder, renewedMs)),
      release: (how) => this.#release(key, entry, holder, how),
      ...(isReader && { admits: () => Promise.resolve(!this.#hasExclusiveWaiter(key)) }),
    };
    const holder: Holder = { owner, endsAt: now + leaseMs, permits, hold };
    entry.holders.add(holder);
    entry.lastToken = first + turns - 1;
    return hold;
  }

  #addEntry(key: string, mode: LockMode, now: number): Entry {
    if (this.#entries.size >= this.#nextSweepSize) this.#sweep(now);
    const entry: Entry = { mode, holders: new Holders(), lastToken: this.#tokenFloor };
    this.#entries.set(key, entry);
    return entry;
  }

  /** Tokens are based on the wall clock in µs, so that they keep increasing after the process restarts. */
  #nextToken(lastToken: number): number {
    return Math.max(lastToken + 1, Math.floor(this.#clock.wall() * 1000));
  }

  #renew(entry: Entry, holder: Holder, leaseMs: number): number | false {
    const now = this.#clock.mono();
    if (!isHolding(holder, now)) return false;
    entry.holders.renew(holder, now + leaseMs);
    return deadlineOf(now, leaseMs);
  }

  #release(key: string, entry: Entry, holder: Holder, { used, keepMs = 0 }: ReleaseRequest): Promise<boolean> {
    const now = this.#clock.mono();
    if (!this.#getLiveEntry(key, now) || !isHolding(holder, now)) return Promise.resolve(false);
    entry.holders.release(holder, now, keepMs);
    // A shared holder cannot return its unused tokens, because another holder may already have higher ones.
    if (entry.mode === 'exclusive') entry.lastToken -= holder.hold.count - used;
    // Removes the entry if that was its last holder.
    this.#getLiveEntry(key, now);
    if (!this.#waiters.has(key)) return Promise.resolve(true);
    // Wake the waiters even if the key stays locked: they may be sleeping until the original, later expiry.
    this.#wakeWaiters(key);
    // The delay lets them retry first. Otherwise the releasing caller would always reacquire the key before them.
    return setImmediate(true);
  }

  #wakeWaiters(key: string): void {
    const entry = this.#getLiveEntry(key, this.#clock.mono());
    // Nobody can be granted the key until its shared holders have left.
    if (entry?.mode === 'shared' && this.#hasExclusiveWaiter(key)) return;
    for (const { wake } of this.#waiters.get(key) ?? []) wake();
  }

  #hasExclusiveWaiter(key: string): boolean {
    for (const { isExclusive } of this.#waiters.get(key) ?? []) if (isExclusive) return true;
    return false;
  }

  /** Removes expired entries that were never requested again. It runs whenever the map has doubled. */
  #sweep(now: number): void {
    for (const key of this.#entries.keys()) this.#getLiveEntry(key, now);
    this.#nextSweepSize = Math.max(MIN_SWEEP_SIZE, 2 * this.#entries.size);
  }
}

/** A hold that has expired or been released must not affect the key, which may have another holder by now. */
function isHolding({ owner, endsAt }: Holder, now: number): boolean {
  return owner !== undefined && now < endsAt;
}
