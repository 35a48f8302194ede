import type { MarkStore } from './marks.js';

/**
 * `exclusive`: one holder at a time. `shared`: several holders at a time, and no exclusive holder while any of them
 * remains.
 */
export type LockMode = 'exclusive' | 'shared';

/**
 * The interface between the core and a lock backend. A backend only grants, renews and releases holds on single keys.
 * The core implements waiting, local queues, renewal scheduling, local handover, deadlines and telemetry.
 *
 * Every backend must follow these rules, which `describeLockBackend` from `nestjs-locked/testing` checks:
 * - A key has at most one live exclusive hold, according to the backend's own clock or session.
 * - The fencing tokens of a key strictly increase, even across releases, expiry, crashes and restarts.
 * - `acquire` is idempotent per owner. A retry after a lost reply gets the same block of tokens.
 * - No waiter starves. A process that releases a key and immediately requests it again must not win every time. A
 *   backend without a queue delays that process briefly while others are waiting.
 * - A busy key is a normal result ({@link Busy}), and a failure is a `LockBackendError`. One is never reported as the
 *   other.
 *
 * A backend that sets `shares` must also follow these rules:
 * - Shared and exclusive holds exclude each other. Each shared hold expires on its own, even if the others are renewed.
 * - The number of holds with `permits` never exceeds the smallest `permits` value among the holders and the new
 *   request.
 * - An exclusive waiter does not starve: shared requests that arrive later wait behind it.
 */
export interface LockBackend {
  /** A short name for errors and telemetry. It must not contain credentials. */
  readonly name: string;
  /**
   * Whether `acquire` blocks in the backend's own queue when the request has `mayWait`, until the key is granted or the
   * signal aborts.
   */
  readonly waits: boolean;
  /** The maximum number of fencing tokens in one grant, at least 1. Each token serves one local caller (one turn). */
  readonly maxTurns: number;
  /**
   * Whether the backend and its holds apply their own timeouts to all operations on a key. If not, the core times out
   * each call `operationTimeout` (default: 2 s) after making it, even if the request is still queued behind others and
   * has not been sent.
   */
  readonly hasTimeouts?: boolean;
  /**
   * Receives the `operationTimeout` option, in ms, when a Locker with that option is created. Implement it if the
   * backend or its driver has timeouts of its own. A backend that wraps another backend must forward the call.
   */
  setOperationTimeout?(timeoutMs: number): void;
  /**
   * Whether the backend keeps working until its own `close()`, regardless of what else the application closes. If not,
   * `LockModule` releases all locks during its own step of the application shutdown, because the client may be closed
   * after that.
   */
  readonly ownsConnections?: boolean;
  /** Whether the backend supports the `shared` mode, which read-write locks and semaphores need. */
  readonly shares?: boolean;
  /**
   * Storage for small compare-and-set records, which `once()` and scheduled jobs need. Without it, the backend supports
   * only locks.
   */
  readonly marks?: MarkStore;
  /**
   * Requests the key. Always makes one attempt, even if the signal is already aborted.
   *
   * If a failed request may have had an effect, its error must have `outcome: 'unknown'`. After a transient error with
   * `outcome: 'not-applied'`, the core can skip `abandon`.
   *
   * A backend that wraps another backend must pass on the whole request. A copy such as `{ ...request }` lacks `signal`,
   * `onQueued` and `onContended`, because they are not own properties.
   *
   * @throws LockBackendError if the backend is unreachable or rejects the request
   */
  acquire(request: AcquireRequest): Promise<Hold | Busy>;
  /**
   * Resolves when the key *may* be free. This is a wake-up notification: spurious wake-ups are allowed, but missing a
   * release is not. Any release after this call must be detected, even while the backend is still setting up its
   * subscription.
   *
   * @param since when the wait began, in monotonic ms. One wait can span several calls
   * @param wish the kind of lock that is awaited; default exclusive. If the backend `keepsPlaces`, this is the request
   * that will be retried
   */
  freed?(key: string, signal: AbortSignal, since?: number, wish?: Wish | AcquireRequest): Promise<void>;
  /**
   * Whether the backend queues requests with this lease although core does the waiting. It may add the owner to the
   * queue in `freed`, or in `acquire` if the request has `joinsQueue`. The entry stays when the signal aborts. A
   * release may reserve the key for the first entry, and that owner's next `acquire` returns the grant. Core calls
   * `abandon` when the entry is no longer needed.
   */
  keepsPlaces?(leaseMs: number): boolean;
  /**
   * Cancels any hold or queue entry of `owner`, for example after an `acquire` with an unknown outcome. Also succeeds
   * if there is nothing to cancel.
   *
   * @param wish the kind of lock that was requested; default exclusive
   */
  abandon(key: string, owner: string, wish?: Wish): Promise<void>;
  /**
   * Reads the live holds on a key, and changes nothing. An empty list means that the key is free. Without this method,
   * `Locker.inspect()` cannot tell a free key from one whose holder sends no heartbeats.
   */
  inspect?(key: string): Promise<readonly StoredHold[]>;
  /**
   * Resolves when the backend replies. A backend with sessions must get the reply in the session of its holds, or first
   * notify those holds that their session has ended.
   *
   * @param namespace the Locker's default namespace, for a backend that checks its access to the keys
   */
  ping(namespace?: string): Promise<void>;
  /**
   * Closes the resources that this backend opened, but none that the user passed in. A later operation may reopen them.
   */
  close?(): Promise<void>;
}

/** The kind of lock requested: exclusive, shared, or one of N permits. */
export interface Wish {
  /** `exclusive` allows one holder, and `shared` allows several. A permit is `shared` with `permits` set. */
  readonly mode: LockMode;
  /** The maximum number of concurrent holders, in `shared` mode only. Default: unlimited. */
  readonly permits?: number | undefined;
}

/** A request to {@link LockBackend.acquire}. */
export interface AcquireRequest extends Wish {
  /**
   * The full key, including the namespace. Already validated: well-formed Unicode, no control characters, at most 512
   * bytes.
   */
  readonly key: string;
  /** The random 128-bit ID of this acquisition. It authorises renewal and release, so it must never be logged. */
  readonly owner: string;
  /** The length of the lease, in ms. */
  readonly leaseMs: number;
  /** The number of fencing tokens to reserve, one for each local caller that the hold may serve. At most `maxTurns`. */
  readonly turns: number;
  /** If `false`, make one attempt and reply immediately, even if the backend has a queue. */
  readonly mayWait: boolean;
  /**
   * Only for a backend that `keepsPlaces`: if the key is busy, the backend may add the owner to the queue in the same
   * step.
   */
  readonly joinsQueue?: boolean;
  /** When the wait began, in monotonic ms. One wait can span several requests. */
  readonly since?: number;
  /**
   * A backend that queues calls this once the server has replied that the key is busy and the request is in the queue.
   */
  onQueued?(): void;
  /**
   * A backend calls this if the server replies, but other requests for the key keep this one from being granted or
   * queued. If the wait then ends, the caller gets a LockTimeoutError instead of a LockBackendError.
   */
  onContended?(): void;
  /** Aborts when no caller in this process is waiting for the key any more. It is not the signal of a single caller. */
  readonly signal: AbortSignal;
}

/** The result of `acquire` when another owner holds the key. */
export interface Busy {
  /** Distinguishes this result from a {@link Hold}. See {@link isBusy}. */
  readonly busy: true;
  /** The time left on the current lease, in ms. The waiter retries after this time, or when `freed` resolves. */
  readonly remainingMs?: number | undefined;
  /** The current holder, if the backend knows it. It becomes `LockBusyError.holder`. */
  readonly holder?: BusyHolder | undefined;
}

/** Information from the backend about the holder of a key. It is meant for logs and is never shown to clients. */
export interface BusyHolder {
  /** Identifies the holder to a human reader. */
  readonly description: string;
  /** When the holder acquired the key. */
  readonly since?: Date | undefined;
}

/** A hold as the backend stores it. It never includes the owner ID, which authorises renewal and release. */
export interface StoredHold {
  /** Whether the hold is exclusive or shared. */
  readonly mode: LockMode;
  /** Any fencing token from the hold's block, if the backend stores one. */
  readonly token?: bigint | undefined;
  /** The time left until the hold expires, in ms. `undefined` if it lasts as long as a session, or never expires. */
  readonly remainingMs?: number | undefined;
}

/** Receives the state changes of a hold that the backend notices by itself, such as the end of its session. */
export interface HoldWatcher {
  /** The hold is lost: its session ended (`'session'`), or its entry in the backend was deleted (`'taken'`). */
  ended(reason: 'session' | 'taken'): void;
  /** The connection was interrupted. The hold is suspect until `renew` succeeds, or without that method a `ping`. */
  suspected(why: unknown): void;
  /** Whether the hold is still valid and being renewed. Only then may a backend write it again after a loss of data. */
  isActive?(): boolean;
}

/** The backend's grant of a key to one process. One hold can serve several local callers in turn. */
export interface Hold {
  /** The first fencing token of the block. It is issued in the same atomic step as the grant. */
  readonly first: bigint;
  /** The number of tokens in the block, which runs from `first` to `first + count − 1`. */
  readonly count: number;
  /** When the lease ends, in monotonic ms, counted from *before* the request was sent. Compute it with `deadlineOf`. */
  readonly deadline: number;
  /**
   * The length of the grant in ms, if it differs from the requested `leaseMs`: the length of a session, or of a
   * provisional grant. A shorter grant that has `renew` is provisional. Core renews it to the full lease, and starts
   * the work only after the reply. The renewal must grant the requested lease: core rejects a grant that has less than
   * half of it left.
   */
  readonly grantedMs?: number;
  /**
   * The first renewal of a provisional grant, if the backend has already sent it. Core awaits it instead of calling
   * `renew`.
   */
  readonly renewal?: Promise<number | false>;
  /** The effective permit limit, if it is lower than the requested `permits`. */
  readonly permits?: number | undefined;
  /** For backends with sessions: whether the hold has ended with its session, before or during its release. */
  readonly isLost?: boolean;
  /** Reports each state change to `watcher` as soon as it happens, until the hold is released. Sessions need it. */
  watch?(watcher: HoldWatcher): void;
  /**
   * Renews the lease. Only needed if the backend's holds expire.
   *
   * @returns the new deadline, or `false` if this owner no longer holds the key
   * @throws if the outcome is unknown. The hold then remains valid until its current deadline
   */
  renew?(leaseMs: number): Promise<number | false>;
  /**
   * For shared holds without `permits`: whether more callers in this process may share the hold.
   *
   * @returns `false` if an exclusive waiter exists
   */
  admits?(): Promise<boolean>;
  /**
   * Releases the key if this owner still holds it. Must be idempotent.
   *
   * @returns `false` if this owner no longer held the key
   */
  release(how: ReleaseRequest): Promise<boolean>;
}

/** A request to {@link Hold.release}. */
export interface ReleaseRequest {
  /**
   * The number of tokens from the block that were used. The rest are returned, so that tokens do not run ahead of the
   * clock.
   */
  readonly used: number;
  /** Keeps the key locked for this many more ms (`minHold`). */
  readonly keepMs?: number | undefined;
  /**
   * Only for a backend that `keepsPlaces`: the owner that will request the key next. It is queued behind the current
   * waiters.
   */
  readonly again?: string | undefined;
}

/** Whether a result of `acquire` is {@link Busy} rather than a {@link Hold}. */
export function isBusy(answer: object): answer is Busy {
  return 'busy' in answer;
}
