/**
 * Connects `compareAndSwapBackend()` to a store. The adapter only reads and conditionally writes small records. It
 * knows nothing about locks, and never parses a record's text.
 *
 * The store must provide three things:
 * - **A linearizable read.** A read returns every write that completed before the read began, and never a write that
 *   can still be rolled back.
 * - **An atomic, durable compare-and-swap** of one record.
 * - **A server clock**, which stamps each write and is returned with each read. Never substitute the client's clock.
 *
 * Report a failure by throwing a `LockBackendError`. Set `transient` if a retry is likely to succeed, and `unprepared`
 * if a table is missing. Any other error is reported as a permanent failure with an unknown outcome. The backend
 * waits up to `operationTimeout` for each call, but cannot cancel it, so set the driver's own timeouts too.
 */
export interface CompareAndSwapAdapter {
  /** A short name for errors and telemetry, such as `mongodb`. It must not contain credentials. */
  readonly name: string;
  /**
   * The length of the longest text that the store accepts, at least 2,000. Texts are printable ASCII, so this is also
   * their size in bytes. Default: 65,536, which is also the most that the backend uses.
   */
  readonly maxTextLength?: number | undefined;
  /**
   * Whether the adapter keeps working until its own `close()`. Leave it unset if the adapter uses a client that the
   * application closes. `LockModule` then releases its locks earlier in the shutdown.
   */
  readonly ownsConnections?: boolean | undefined;
  /**
   * Receives the `operationTimeout` option, in ms, when a Locker with that option is created. Without the option, this
   * method is not called, and the timeout is 2 s. Implement it if the adapter or its driver has timeouts of its own.
   */
  setOperationTimeout?(timeoutMs: number): void;
  /**
   * Connects, and runs the startup checks, such as whether the table exists. The backend awaits it before any other
   * request, but may call `close` while it is running. It runs once, and again after it has failed or after `close`.
   */
  prepare?(): Promise<void>;
  /**
   * Reads a record and the server's clock. If the store returns no clock for a missing record, use a second query. The
   * two queries may run in any order, or concurrently.
   *
   * @param id `lock:`, `mark:` or `wait:`, and a key of up to 512 bytes of UTF-8. IDs must be compared byte by byte
   */
  read(id: string): Promise<ReadResult>;
  /**
   * Writes a record if its stored version equals `expectedVersion`, and sets its `writtenAt` to the server's current
   * time, all in one atomic step. The backend tolerates a request that the driver sends twice, or that arrives late.
   */
  swap(request: SwapRequest): Promise<SwapResult>;
  /**
   * Reads a record more cheaply than `read`, for waiters that poll. The result is only a hint: it may be out of date, or
   * show a write that is later rolled back, but all its properties must come from one write. A stale hint delays a waiter.
   */
  peek?(id: string): Promise<StoredRecord | undefined>;
  /**
   * Reports the changes of a record, so that waiters need not poll. Call `onChange` once when the watch is active, and
   * then after every change. Extra calls are harmless, and a missed change only delays a waiter.
   *
   * @returns a promise that stays pending while the watch works. Resolve it when `signal` aborts, or immediately if
   * this server cannot watch. Reject it if the watch fails. Once it has settled, waiters poll instead
   */
  watch?(id: string, onChange: () => void, signal: AbortSignal): Promise<void>;
  /** Resolves when the server replies. Default: the backend reads a record. */
  ping?(): Promise<void>;
  /** Closes the resources that the adapter opened, but none that the user passed in. `prepare` may reopen them. */
  close?(): Promise<void>;
}

/** A record as the store keeps it. */
export interface StoredRecord {
  /** The `version` of the last write. */
  readonly version: string;
  /** The `text` of the last write, unchanged. */
  readonly text: string;
  /**
   * The server's time when it handled the last write, in ms since the Unix epoch. Leases are counted from this time, so
   * it must come from the same clock as {@link ReadResult.now}, with a resolution of 1 ms or better.
   */
  readonly writtenAt: number;
}

/** The result of {@link CompareAndSwapAdapter.read}. */
export interface ReadResult {
  /** The record, or `undefined` if it does not exist. */
  readonly record: StoredRecord | undefined;
  /** The server's time at any moment during the call, in ms since the Unix epoch. */
  readonly now: number;
}

/** A request to {@link CompareAndSwapAdapter.swap}. */
export interface SwapRequest {
  /** The ID of the record, as in {@link CompareAndSwapAdapter.read}. */
  readonly id: string;
  /** The version that the record must have, or `undefined` if the record must not exist. */
  readonly expectedVersion: string | undefined;
  /** The new version: a random UUID in lower case, which no other write uses. */
  readonly version: string;
  /** The new text: printable ASCII, never empty. */
  readonly text: string;
  /**
   * How long the store must keep the record after this write, in whole ms. It replaces the TTL of earlier writes, and
   * `undefined` means forever. The TTL is only for cleanup: the store may remove the record any time later, or never,
   * but not earlier. If the store counts whole seconds, round up and add one second.
   */
  readonly ttlMs: number | undefined;
}

/** The result of {@link CompareAndSwapAdapter.swap}. The optional properties each save the backend a read. */
export type SwapResult = SwapApplied | SwapConflict | SwapUnknown;

/** The record was written, and the write is durable. */
export interface SwapApplied {
  /** Identifies this kind of result. */
  readonly outcome: 'applied';
  /** The `writtenAt` that the server stored, if the reply contains it. */
  readonly writtenAt?: number | undefined;
}

/** The record did not have the expected version. */
export interface SwapConflict {
  /** Identifies this kind of result. */
  readonly outcome: 'conflict';
  /** The record that the store found instead, if the reply contains it. It must be as reliable as a read. */
  readonly current?: StoredRecord | undefined;
}

/**
 * The write may have been applied, or may still be applied later, for example after a write timeout. The backend reads
 * the record to find out, and repeats the operation if necessary.
 */
export interface SwapUnknown {
  /** Identifies this kind of result. */
  readonly outcome: 'unknown';
  /** The driver's error. It is reported if the outcome remains unknown after several attempts. */
  readonly cause?: unknown;
}
