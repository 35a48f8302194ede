import { LockKeyError, LockUsageError } from '../core/contract/errors.js';
import { createKeyLengthError, MAX_KEY_BYTES } from '../core/contract/key.js';
import type { ResolvedPlaceholder } from './argument.resolver.js';
import { formatBsonId } from './bson-id.js';
import { INVALID_KEY_CHARACTER } from './part.encoder.js';

/** The smallest number with too many digits for a key. */
const BIGINT_LIMIT = 10n ** BigInt(MAX_KEY_BYTES);

/**
 * Reads the value of one placeholder from the arguments of a call and returns it as an unescaped string.
 *
 * Error messages name the placeholder and the value's type, but never the value.
 *
 * @throws LockKeyError if the value is invalid and could have come from a client. Clients may see this message, so it
 * contains neither the method name nor advice for developers.
 * @throws LockUsageError if only application code can produce such a value. This message goes to the log and names
 * `method`.
 */
export function readPart(args: readonly unknown[], argument: ResolvedPlaceholder, method: string): string {
  const createUsageError = (problem: string, cause?: unknown) =>
    new LockUsageError(`Key part ${argument.text} of ${method} ${problem}`, { cause });
  try {
    const start = argument.rest ? args.slice(argument.position) : args[argument.position];
    const value = readPath(start, argument, createUsageError);
    const id = isCodeOnlyValue(value) ? formatBsonId(Object(value) as object) : undefined;
    return toKeyPart(id ?? value, argument, createUsageError);
  } catch (error) {
    if (error instanceof LockKeyError || error instanceof LockUsageError) throw error;
    // A getter or Proxy threw. Clients cannot send such objects, so this is a usage error.
    throw createUsageError('could not be read.', error);
  }
}

type UsageErrorFactory = (problem: string) => LockUsageError;

/**
 * Follows the property path. Reads only own properties and the getters of classes, so that a polluted prototype cannot
 * affect the key.
 */
function readPath(start: unknown, { text, path }: ResolvedPlaceholder, createUsageError: UsageErrorFactory): unknown {
  let value = start;
  for (const segment of path) {
    if (value === undefined || value === null || !(Object.hasOwn(value, segment) || hasClassGetter(value, segment))) {
      const isInherited = isCodeOnlyValue(value) && segment in Object(value);
      throw isInherited
        ? createUsageError(
            `has no own property or getter \`${segment}\`. To read an inherited property, use a key function.`,
          )
        : new LockKeyError(`Key part ${text} has no value, because the property \`${segment}\` is missing.`);
    }
    value = (value as Record<string, unknown>)[segment];
  }
  return value;
}

function hasClassGetter(value: unknown, name: string): boolean {
  let prototype = Object.getPrototypeOf(value) as object | null;
  // Stops before the end of the chain, which is the Object.prototype of this or another realm.
  while (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
    if (descriptor) return Object.hasOwn(descriptor, 'get');
    prototype = Object.getPrototypeOf(prototype) as object | null;
  }
  return false;
}

function toKeyPart(value: unknown, { text }: ResolvedPlaceholder, createUsageError: UsageErrorFactory): string {
  const type = describeType(value);
  if (!['string', 'number', 'bigint', 'boolean'].includes(type)) {
    const problem = `must be a non-empty string, a finite number, a bigint or a boolean, but was ${type}.`;
    const advice = Array.isArray(value) ? ' To lock each element, use a key function.' : '';
    throw isCodeOnlyValue(value)
      ? createUsageError(`${problem} Use a key function to convert it to a string.`)
      : new LockKeyError(`Key part ${text} ${problem}${advice}`);
  }
  // The length is checked first, because converting or escaping a huge value would block the event loop.
  if (typeof value === 'bigint' && (value >= BIGINT_LIMIT || value <= -BIGINT_LIMIT)) throw createKeyLengthError();
  const part = String(value);
  if (part.length > MAX_KEY_BYTES) throw createKeyLengthError();
  if (INVALID_KEY_CHARACTER.test(part))
    throw new LockKeyError(`Key part ${text} must not contain a control character or an unpaired surrogate.`);
  return part;
}

function describeType(value: unknown): string {
  if (value === null) return 'null';
  if (value === '') return 'an empty string';
  if (typeof value === 'number' && !Number.isFinite(value)) return 'a number that is not finite';
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' && isCodeOnlyValue(value)
    ? `an instance of ${value.constructor.name}`
    : typeof value;
}

/**
 * Returns true for a function, a symbol or a class instance such as a Date. JSON, forms and query strings cannot
 * contain these.
 */
function isCodeOnlyValue(value: unknown): boolean {
  if (typeof value !== 'object') return typeof value === 'function' || typeof value === 'symbol';
  if (value === null || Array.isArray(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype !== null && Object.getPrototypeOf(prototype) !== null;
}
