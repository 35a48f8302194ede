import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { type ConfiguredDuration, parseDuration } from '../../core/contract/duration.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { assertKnownOptions } from '../../core/contract/option-checks.js';
import type { CompareAndSwapAdapter } from './adapter.js';

/** Options of `compareAndSwapBackend()`. */
export interface CompareAndSwapOptions {
  /**
   * How long the record of a free key is kept: at least 10 minutes, or `Infinity`. Default: 1 day. After that, the
   * key's next fencing token comes from the server's clock, which must not jump by this much.
   */
  readonly idleTtl?: ConfiguredDuration | undefined;
  /**
   * The longest delay between two reads of a waiter that polls, from 2 ms to 500 ms. Default: 100 ms, which grows to
   * 500 ms while the queue does not move for 10 to 50 s.
   */
  readonly maxPollInterval?: ConfiguredDuration | undefined;
}

/** The validated options, and the limit of the adapter. */
export interface CompareAndSwapSettings {
  readonly idleTtlMs: number;
  /** `undefined` if the limit depends on how long the queue has not moved. */
  readonly maxPollMs: number | undefined;
  readonly maxTextLength: number;
  /** The timeout of one request to the adapter. A Locker with the `operationTimeout` option replaces it. */
  operationTimeoutMs: number;
}

const MIN_TEXT_LENGTH = 2_000;
const MAX_TEXT_LENGTH = 65_536;

/** @throws LockOptionsError if the adapter is incomplete, or an option is unknown or invalid */
export function resolveSettings(
  adapter: CompareAndSwapAdapter,
  options: CompareAndSwapOptions,
): CompareAndSwapSettings {
  const { name, read, swap, maxTextLength = MAX_TEXT_LENGTH } = Object(adapter) as Record<string, unknown>;

  if (typeof name !== 'string' || name === '' || typeof read !== 'function' || typeof swap !== 'function') {
    throw new LockOptionsError('adapter', 'must be an object with a `name` and the methods read() and swap().');
  }

  if (typeof maxTextLength !== 'number' || !(maxTextLength >= MIN_TEXT_LENGTH)) {
    throw new LockOptionsError('adapter.maxTextLength', `must be a number of at least ${String(MIN_TEXT_LENGTH)}.`);
  }

  assertKnownOptions(options, ['idleTtl', 'maxPollInterval']);
  const { idleTtl = '1d', maxPollInterval } = options;
  return {
    idleTtlMs: idleTtl === Infinity ? Infinity : parseDuration('idleTtl', idleTtl, { min: 10 * 60_000 }),
    maxPollMs:
      maxPollInterval === undefined
        ? undefined
        : parseDuration('maxPollInterval', maxPollInterval, { min: 2, max: 500 }),
    maxTextLength: Math.min(Math.floor(maxTextLength), MAX_TEXT_LENGTH),
    operationTimeoutMs: OPERATION_TIMEOUT_MS,
  };
}
