import { ROUND_TRIP, type RoundTripMeter } from '../../core/backend/admission.js';
import type { AcquireRequest, Busy, Hold, LockBackend, StoredHold } from '../../core/contract/backend.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import { isLockError } from '../../core/contract/errors.js';
import { warn } from '../../core/warnings/warn.js';
import type { CompareAndSwapAdapter } from './adapter.js';
import { CompareAndSwapHold } from './compare-and-swap.hold.js';
import { CompareAndSwapMarks } from './compare-and-swap.marks.js';
import {
  type CompareAndSwapOptions,
  type CompareAndSwapSettings,
  resolveSettings,
} from './compare-and-swap.options.js';
import { digestOwner, MAX_TURNS } from './lock.record.js';
import { Session } from './session.js';
import type { Watch } from './wait.pacer.js';

/**
 * Creates a complete backend on any store that has a linearizable read, a compare-and-swap and a server clock. It
 * supports exclusive and shared locks, permits, fencing tokens, a first come, first served queue between processes, job
 * records and inspection. It does not call the adapter until it is used.
 *
 * Limits:
 * - Give all callers of a key the same `lease`, because a waiter uses its own lease to estimate when the holder must renew.
 * - A record fits 426 shared holders and 426 waiters, or fewer with `maxTextLength`. This also limits `permits`. Further
 *   requests wait in no particular order.
 * - `operationTimeout` applies to each request. If the store stops responding, a waiting call fails after twice that time,
 *   and a call with `wait: 0` after up to four times. A write that takes more than a minute always fails.
 * - A call with `wait: 0` finds the key busy after 40 conflicts or `operationTimeout`, even if it is a reader among readers.
 * - A `LockBackend` that forwards its calls to this backend does not limit bursts. Wrap the adapter instead.
 *
 * `docs/reference/known-limits.md` has the limits under load, and those of the queue.
 *
 * @throws LockOptionsError if the adapter is incomplete, or an option is unknown or invalid
 */
export function compareAndSwapBackend(
  adapter: CompareAndSwapAdapter,
  options: CompareAndSwapOptions = {},
): LockBackend {
  return new CompareAndSwapBackend(adapter, resolveSettings(adapter, options));
}

/**
 * Keeps the holders, the queue and the last fencing token of each key in one record, and changes it by compare-and-swap.
 *
 * Invariants:
 * - A lease is stored as a length, and runs from the server's timestamp of that write. The holder counts its deadline
 *   from before it sent the write, so the deadline is earlier than the expiry, whatever the holder's clock says.
 * - An entry is treated as expired only by a server time that was read together with the record.
 * - An estimate of the server's clock only decides when to read, and is the lower limit of a new fencing token.
 * - A token is higher than the record's last token. The record is kept until the clock is `idleTtl` past that token, so
 *   the first token of a new record, which comes from the clock, is higher too.
 *
 * An uncontended lock takes one round trip to acquire, and one to release. These cases add to that:
 * - one read if the process has not read the server's clock for a minute;
 * - one failed swap if the record has changed or is no longer cached, and one read unless the conflict returns `current`;
 * - one read per 16 consecutive writes to a key, to see whether other processes need a pause;
 * - a wait of up to four round trips, and possibly a read, if the record has just changed and a renewal is due or the queue
 *   is long.
 */
class CompareAndSwapBackend implements LockBackend {
  readonly name: string;
  readonly waits = true;
  readonly shares = true;
  /** One operation can take several requests, so the timeout applies to each request. */
  readonly hasTimeouts = true;
  readonly maxTurns = MAX_TURNS;
  readonly ownsConnections: boolean;
  readonly marks: CompareAndSwapMarks;
  /** Every key takes its own requests, so the core must limit a burst. */
  readonly [ROUND_TRIP]: RoundTripMeter = { getLatestMs: () => this.#session?.client.roundTripMs ?? 0 };
  readonly #adapter: CompareAndSwapAdapter;
  readonly #settings: CompareAndSwapSettings;
  #session: Session | undefined;
  /** Resolves when the latest `close` has ended, even if it failed. */
  #lastClose: Promise<unknown> | undefined;
  #hasWarnedOfWatch = false;

  constructor(adapter: CompareAndSwapAdapter, settings: CompareAndSwapSettings) {
    this.#adapter = adapter;
    this.#settings = settings;
    this.name = adapter.name;
    this.ownsConnections = adapter.ownsConnections === true;
    this.marks = new CompareAndSwapMarks(this.#getSession, settings.maxTextLength);
  }

  setOperationTimeout(timeoutMs: number): void {
    this.#settings.operationTimeoutMs = timeoutMs;
    this.#adapter.setOperationTimeout?.(timeoutMs);
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { value, sentAt, written } = await this.#getSession().acquire(request);
    if ('busy' in value) return { busy: true, remainingMs: value.remainingMs };
    return new CompareAndSwapHold(this.#getSession, request, value, deadlineOf(sentAt, request.leaseMs), written);
  }

  async abandon(key: string, owner: string): Promise<void> {
    const session = this.#getSession();
    await session.updateLock(key, (state, { lostRaces }) => state.abandon(digestOwner(owner), lostRaces));
    session.wakeWaiters(key);
  }

  async inspect(key: string): Promise<readonly StoredHold[]> {
    return (await this.#getSession().updateLock(key, (state) => state.listHolds())).value;
  }

  async ping(): Promise<void> {
    const { client } = this.#getSession();
    await client.prepare();
    // No key is empty, so this record never exists.
    await (this.#adapter.ping ? this.#adapter.ping() : client.read('lock:'));
  }

  close(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    const closing = Promise.all([this.#lastClose, session?.close()]).then(() => this.#adapter.close?.());
    this.#lastClose = Promise.allSettled([closing]);
    return closing;
  }

  readonly #getSession = (): Session =>
    (this.#session ??= new Session(this.#adapter, this.#settings, (key) => this.#createWatch(key), this.#lastClose));

  #createWatch(key: string): Watch | undefined {
    if (!this.#adapter.watch) return undefined;

    return async (onChange, signal) => {
      try {
        await this.#adapter.watch?.(`lock:${key}`, onChange, signal);
      } catch (error) {
        if (signal.aborted || this.#hasWarnedOfWatch) return;
        this.#hasWarnedOfWatch = true;
        const message = `The lock backend '${this.name}' could not watch a key, so its waiter polls instead. Locks still work. Check the connection and the privileges.`;
        // A driver's own message may contain credentials.
        warn('store-watch-failed', message, isLockError(error) ? error.message : undefined);
      }
    };
  }
}
