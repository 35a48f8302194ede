import { LockKeyError, LockUsageError } from '../core/contract/errors.js';
import type { ResolvedPlaceholder } from './argument.resolver.js';
import { INVALID_KEY_CHARACTER } from './part.encoder.js';

/**
 * The text of one part of a key, from the arguments of a call; not escaped yet.
 *
 * @throws LockKeyError when it is no plain value, but could have come from a client; LockUsageError when only code makes
 *   such a value. They name the placeholder and the type, never the value; the second one, which is for the log, also `method`
 */
export function readPart(args: readonly unknown[], argument: ResolvedPlaceholder, method: string): string {
  const mistake = (fault: string, cause?: unknown) =>
    new LockUsageError(`Key part ${argument.text} of ${method} ${fault}`, { cause });
  try {
    const start = argument.rest ? args.slice(argument.position) : args[argument.position];
    return toText(follow(start, argument, mistake), argument, mistake);
  } catch (error) {
    if (error instanceof LockKeyError || error instanceof LockUsageError) throw error;
    // An object with a getter or a Proxy: they may throw whatever they like, and no client sends them.
    throw mistake('could not be read.', error);
  }
}

type Mistake = (fault: string) => LockUsageError;

/** Own properties only: nothing that a prototype, which may be polluted, has to say gets into a key. */
function follow(start: unknown, { text, path }: ResolvedPlaceholder, mistake: Mistake): unknown {
  let value = start;
  for (const segment of path) {
    if (value === undefined || value === null || !Object.hasOwn(value, segment)) {
      const fault = `has no own property \`${segment}\`. For a getter of a class, use a function as key.`;
      const isInherited = isMadeByCode(value) && segment in Object(value);
      throw isInherited ? mistake(fault) : new LockKeyError(`Key part ${text} ${fault}`);
    }
    value = (value as Record<string, unknown>)[segment];
  }
  return value;
}

function toText(value: unknown, { text }: ResolvedPlaceholder, mistake: Mistake): string {
  const type = typeOf(value);
  if (!['string', 'number', 'bigint', 'boolean'].includes(type)) {
    const fault = `must be a non-empty string, a finite number, a bigint or a boolean, but was ${type}.`;
    throw isMadeByCode(value)
      ? mistake(`${fault} Use a function as key.`)
      : new LockKeyError(`Key part ${text} ${fault}`);
  }
  const part = String(value);
  if (INVALID_KEY_CHARACTER.test(part))
    throw new LockKeyError(`Key part ${text} holds a control character or half of a surrogate pair.`);
  return part;
}

function typeOf(value: unknown): string {
  if (value === null) return 'null';
  if (value === '') return 'an empty string';
  if (typeof value === 'number' && !Number.isFinite(value)) return 'a number that is not finite';
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' && isMadeByCode(value) ? `an instance of ${value.constructor.name}` : typeof value;
}

/** A function, a symbol, or an instance of a class, for example a Date: JSON, forms and queries have none of them. */
function isMadeByCode(value: unknown): boolean {
  if (typeof value !== 'object') return typeof value === 'function' || typeof value === 'symbol';
  if (value === null || Array.isArray(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype !== null && Object.getPrototypeOf(prototype) !== null;
}
