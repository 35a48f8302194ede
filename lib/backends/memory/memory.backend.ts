import { setImmediate } from 'node:timers/promises';
import type { AcquireRequest, Busy, Hold, LockBackend, ReleaseRequest, Wish } from '../../core/contract/backend.js';
import { assertKnownOptions } from '../../core/contract/known-options.js';
import { type Clock, systemClock } from '../../core/util/clock.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { YoungMap } from '../../core/util/young-map.js';
import { MemoryMarks } from './memory.marks.js';
import { SharedHolders } from './shared-holders.js';

export interface MemoryOptions {
  /** Says that this application runs as one single process; without it `memory()` refuses to start in production. */
  readonly singleProcess?: boolean | undefined;
  readonly clock?: Clock | undefined;
}

/**
 * Locks of one process, kept in its memory: for tests, for development, for applications that run only once.
 *
 * @throws LockOptionsError in production (`NODE_ENV`), unless `singleProcess` is `true`; naming an option that is unknown
 *   or unfit
 */
export function memory(options: MemoryOptions = {}): LockBackend {
  assertKnownOptions(options, ['singleProcess', 'clock']);
  const { singleProcess = false, clock } = options;
  if (typeof singleProcess !== 'boolean') throw new LockOptionsError('singleProcess', 'must be true or false.');
  if (clock !== undefined && typeof (clock as Clock | null)?.mono !== 'function')
    throw new LockOptionsError('clock', 'must be a Clock.');
  if (process.env['NODE_ENV'] === 'production' && !singleProcess) {
    throw new LockOptionsError(
      'backend',
      'is `memory`, which keeps other processes out of nothing. Choose a shared store for production, or write ' +
        '`memory({ singleProcess: true })` if this application runs as one single process.',
    );
  }
  return new MemoryBackend(clock);
}

/** A key that one holds alone, or that is kept for a while after its release. */
interface Single {
  /** Of the holder; nobody owns a key that is merely kept. */
  owner: string | undefined;
  /** Monotonic ms; from then on the key is free. */
  expires: number;
  /** Last token that may have been used. */
  last: number;
  readonly hold: Hold;
}

type Entry = Single | SharedHolders;

interface Sleeper {
  readonly wake: () => void;
  readonly isAlone: boolean;
}

const ALONE: Wish = { mode: 'exclusive' };
const SWEEP_FROM = 1024;

/** The reference for every other store: the rules of the seam, and nothing else. */
export class MemoryBackend implements LockBackend {
  readonly name = 'memory';
  readonly waits = false;
  readonly shares = true;
  readonly ownsConnections = true;
  readonly maxTurns = 2 ** 16;
  readonly marks: MemoryMarks;
  readonly #clock: Clock;
  readonly #entries = new YoungMap<string, Entry>();
  readonly #sleepers = new Map<string, Set<Sleeper>>();
  /** No key that was forgotten has seen a larger token: so a free key needs no entry. */
  #floor = 0;
  #sweepAt = SWEEP_FROM;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
    this.marks = new MemoryMarks(clock);
  }

  /** Entries in memory: keys held or kept, waiters asleep, and what has expired since the last sweep. */
  get size(): number {
    return this.#entries.size + this.#sleepers.size;
  }

  acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const now = this.#clock.mono();
    const found = this.#live(request.key, now);
    if (request.mode === 'shared') return Promise.resolve(this.#share(request, found, now));
    const entry = found ?? this.#grant(request, now);
    return Promise.resolve(
      !(entry instanceof SharedHolders) && entry.owner === request.owner ? entry.hold : busy(entry.expires - now),
    );
  }

  freed(key: string, signal: AbortSignal, _since?: number, wish = ALONE): Promise<void> {
    if (signal.aborted || this.#isFreeFor(key, wish)) return Promise.resolve();
    return new Promise((resolve) => {
      const sleepers = this.#sleepers.get(key) ?? new Set();
      const wake = () => {
        signal.removeEventListener('abort', wake);
        sleepers.delete(sleeper);
        if (sleepers.size === 0) this.#sleepers.delete(key);
        // Others may have waited behind who gives up.
        else if (signal.aborted && sleeper.isAlone) this.#wake(key);
        resolve();
      };
      const sleeper: Sleeper = { wake, isAlone: wish.mode === 'exclusive' };
      this.#sleepers.set(key, sleepers.add(sleeper));
      signal.addEventListener('abort', wake);
    });
  }

  async abandon(key: string, owner: string): Promise<void> {
    const now = this.#clock.mono();
    const entry = this.#live(key, now);
    const hold =
      entry instanceof SharedHolders ? entry.findLive(owner, now)?.hold : entry?.owner === owner && entry.hold;
    if (hold) await hold.release({ used: hold.count });
  }

  ping(): Promise<void> {
    return Promise.resolve();
  }

  #live(key: string, now: number): Entry | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined || now < entry.expires) return entry;
    this.#forget(key, entry);
    return undefined;
  }

  #forget(key: string, entry: Entry): void {
    this.#floor = Math.max(this.#floor, entry.last);
    this.#entries.delete(key);
  }

  #grant({ key, owner, leaseMs, turns }: AcquireRequest, now: number): Single {
    const first = this.#nextToken(this.#floor);
    const hold: Hold = {
      first: BigInt(first),
      count: turns,
      deadline: deadlineOf(now, leaseMs),
      renew: (renewedMs) => Promise.resolve(this.#renew(key, entry, renewedMs)),
      release: (how) => this.#givenBack(key, () => this.#release(key, entry, how)),
    };
    const entry: Single = { owner, expires: now + leaseMs, last: first + turns - 1, hold };
    this.#put(key, entry, now);
    return entry;
  }

  #share({ key, owner, leaseMs, turns, permits }: AcquireRequest, found: Entry | undefined, now: number): Hold | Busy {
    if (found !== undefined && !(found instanceof SharedHolders)) return busy(found.expires - now);
    const sharers = found ?? new SharedHolders(this.#floor);
    const own = sharers.findLive(owner, now);
    if (own) return own.hold;
    if (this.#isWantedAlone(key)) return busy(sharers.expires - now);
    const most = permits ?? Infinity;
    const roomAt = sharers.availableAt(most, now);
    if (roomAt > now) return busy(roomAt - now);
    const first = this.#nextToken(sharers.last);
    const isOurs = (at: number): boolean => this.#live(key, at) === sharers && sharers.findLive(owner, at) === sharer;
    const counted = sharers.effectiveLimit(most);
    const hold: Hold = {
      first: BigInt(first),
      count: turns,
      deadline: deadlineOf(now, leaseMs),
      permits: counted < most ? counted : undefined,
      renew: (renewedMs) => {
        const at = this.#clock.mono();
        if (!isOurs(at)) return Promise.resolve(false);
        sharer.endsAt = at + renewedMs;
        return Promise.resolve(deadlineOf(at, renewedMs));
      },
      release: ({ keepMs = 0 }) =>
        this.#givenBack(key, () => {
          const at = this.#clock.mono();
          if (!isOurs(at)) return false;
          sharers.release(owner, at, keepMs);
          if (sharers.expires <= at) this.#forget(key, sharers);
          this.#wake(key);
          return true;
        }),
      ...(permits === undefined ? { admits: () => Promise.resolve(!this.#isWantedAlone(key)) } : {}),
    };
    const sharer = { endsAt: now + leaseMs, permits: most, hold };
    sharers.add(owner, sharer);
    sharers.last = first + turns - 1;
    if (found === undefined) this.#put(key, sharers, now);
    return hold;
  }

  #put(key: string, entry: Entry, now: number): void {
    if (this.#entries.size >= this.#sweepAt) this.#sweep(now);
    this.#entries.set(key, entry);
  }

  /** Wall time in µs, as in every store: tokens keep growing when the process starts again. */
  #nextToken(last: number): number {
    return Math.max(last + 1, Math.floor(this.#clock.wall() * 1000));
  }

  /** Who was woken asks before who releases hears of it and asks again: it would always be faster. */
  #givenBack(key: string, release: () => boolean): Promise<boolean> {
    const isWanted = this.#sleepers.has(key);
    const released = release();
    return isWanted ? setImmediate(released) : Promise.resolve(released);
  }

  #renew(key: string, entry: Single, leaseMs: number): number | false {
    const now = this.#clock.mono();
    if (this.#live(key, now) !== entry || entry.owner === undefined) return false;
    entry.expires = now + leaseMs;
    return deadlineOf(now, leaseMs);
  }

  #release(key: string, entry: Single, { used, keepMs = 0 }: ReleaseRequest): boolean {
    const now = this.#clock.mono();
    if (this.#live(key, now) !== entry || entry.owner === undefined) return false;
    entry.owner = undefined;
    entry.last -= entry.hold.count - used;
    entry.expires = now + keepMs;
    if (keepMs <= 0) this.#forget(key, entry);
    // Also when the key is kept: they may be waiting for a later end than the one it has now.
    this.#wake(key);
    return true;
  }

  #wake(key: string): void {
    const sleepers = this.#sleepers.get(key);
    if (!sleepers) return;
    const isFree = !(this.#live(key, this.#clock.mono()) instanceof SharedHolders);
    for (const { wake, isAlone } of sleepers) if (isFree || (!isAlone && !this.#isWantedAlone(key))) wake();
  }

  #isWantedAlone(key: string): boolean {
    for (const { isAlone } of this.#sleepers.get(key) ?? []) if (isAlone) return true;
    return false;
  }

  #isFreeFor(key: string, { mode, permits = Infinity }: Wish): boolean {
    const now = this.#clock.mono();
    const entry = this.#live(key, now);
    if (entry === undefined) return true;
    const mayShare = mode === 'shared' && entry instanceof SharedHolders && !this.#isWantedAlone(key);
    return mayShare && entry.availableAt(permits, now) <= now;
  }

  /** Drops what expired and was never asked for again, without a timer; not again before the map has doubled. */
  #sweep(now: number): void {
    for (const key of this.#entries.keys()) this.#live(key, now);
    this.#sweepAt = Math.max(SWEEP_FROM, 2 * this.#entries.size);
  }
}

function busy(remainingMs: number): Busy {
  return { busy: true, remainingMs };
}
