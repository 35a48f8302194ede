import { systemClock } from '../../core/time/clock.js';
import { ignoreErrors } from '../../core/util/ignore-errors.js';
import { LockUsageError } from '../../core/contract/errors.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { FencingToken } from './fencing-token.js';

/** How far a token may be ahead of the local clock: one hour, in microseconds. */
const MAX_CLOCK_SKEW_US = 3_600_000_000;
/** The largest value that fits a `bigint` column on every engine. */
const MAX_TOKEN = 2n ** 63n - 1n;
const BACKEND_KIND = /^[a-z][a-z0-9_-]{0,31}$/;

/**
 * Parses and validates a fencing token received from another process, for example in a message, a header or job data.
 * Accepts the output of `JSON.stringify(lease)`, as a string or parsed, and any other object with `storeKey`, `backend`
 * and `token`. The `token` field may be a decimal string, a bigint or a safe integer.
 *
 * The fence table keeps the highest token it has seen, so a very large forged token would lock out all later holders.
 * Tokens are based on the backend's clock in microseconds, so this function rejects a token that is more than one hour
 * ahead of the local clock. ZooKeeper tokens are transaction IDs and are only checked to be below 2^63. Do not accept
 * them from untrusted sources.
 *
 * A token only defines an order. It is not a secret and does not prove that the sender ever held the lock.
 *
 * @throws LockKeyError if `storeKey` is not a valid key
 * @throws LockUsageError if the value is invalid in any other way
 */
export function parseFencingToken(value: unknown): FencingToken {
  const { storeKey, backend, token } = readFields(value);
  const parsed = {
    storeKey: toStoreKey('', storeKey),
    backend: validateBackendKind(backend),
    token: parseTokenValue(token),
  };
  // Use the wall clock, because the token is based on another machine's clock.
  const maxPlausibleToken = BigInt(Math.ceil(systemClock.wall() * 1000)) + BigInt(MAX_CLOCK_SKEW_US);

  if (parsed.backend !== 'zookeeper' && parsed.token > maxPlausibleToken) {
    throw new LockUsageError(
      'The fencing token is more than one hour in the future. Either the backend never issued it, or the clock of the backend or of this machine is wrong.',
    );
  }

  return parsed;
}

/** @throws LockUsageError unless `backend` is a short lower-case identifier, such as `redis` */
export function validateBackendKind(backend: unknown): string {
  if (typeof backend === 'string' && BACKEND_KIND.test(backend)) return backend;
  const format = 'a lower-case letter followed by up to 31 lower-case letters, digits, - or _';
  throw new LockUsageError(`The \`backend\` of a fencing token must be a backend kind such as 'redis': ${format}.`);
}

function readFields(value: unknown): Readonly<Record<'storeKey' | 'backend' | 'token', unknown>> {
  const parsed = typeof value === 'string' ? ignoreErrors((): unknown => JSON.parse(value)) : value;
  if (typeof parsed === 'object' && parsed !== null) return parsed as ReturnType<typeof readFields>;
  throw new LockUsageError(
    'A fencing token must be an object with `storeKey`, `backend` and `token`, or a JSON string of such an object. Use JSON.stringify(lease) to create one.',
  );
}

function parseTokenValue(value: unknown): bigint {
  const token = toBigInt(value);
  if (token !== undefined && token > 0n && token <= MAX_TOKEN) return token;
  throw new LockUsageError(
    'The `token` of a fencing token must be a positive integer below 2^63. Pass it as a decimal string or a bigint.',
  );
}

function toBigInt(value: unknown): bigint | undefined {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number' && Number.isSafeInteger(value)) return BigInt(value);
  return typeof value === 'string' && /^\d{1,19}$/.test(value) ? BigInt(value) : undefined;
}
