import { LockKeyError } from '../core/contract/errors.js';
import { createKeyLengthError, MAX_KEY_BYTES } from '../core/contract/key.js';

/**
 * Matches only a whole `:`-separated part, so that keys such as `file:/dev/null` and `note:null and void` are valid.
 */
const MISSING_VALUE = /(?:^|:)(undefined|null|NaN)(?=:|$)/g;
const STRINGIFIED_OBJECT = /\[object \w+\]/;
/** Limits the search through the arguments. An HTTP request object references the whole server's object graph. */
const MAX_SEARCHED_VALUES = 10_000;

/**
 * Validates the result of a key function that was called with `args`.
 *
 * A missing value is interpolated as `undefined`, `null` or `NaN`, so all calls without that value would share one
 * lock. These words can also be real data, such as the surname Null. A key part that equals one of them is therefore
 * accepted only if a string in `args` contains the same word.
 *
 * @throws LockKeyError if the result is not a string or a non-empty array, or a key is too long, or contains a
 * missing value or a stringified object
 */
export function validateKeyFunctionResult(result: unknown, args: readonly unknown[]): string | readonly string[] {
  if (typeof result !== 'string' && !Array.isArray(result)) {
    throw new LockKeyError(
      `A key function must return a string or an array of strings, but it returned ${typeof result}.`,
    );
  }

  const keys = (Array.isArray(result) ? result : [result]) as readonly unknown[];

  if (keys.length === 0) {
    throw new LockKeyError('The key function returned an empty array, so there is nothing to lock.');
  }

  // The arguments are searched once for each word, however many keys and parts contain it.
  const words = new Set<string>();

  for (const key of keys) {
    // The core rejects keys that are not strings.
    if (typeof key !== 'string') continue;
    if (key.length > MAX_KEY_BYTES) throw createKeyLengthError();
    const object = STRINGIFIED_OBJECT.exec(key);
    if (object) throw createInvalidPartError(object[0]);
    for (const [, word = ''] of key.matchAll(MISSING_VALUE)) words.add(word);
  }

  for (const word of words) if (!appearsInArguments(word, args)) throw createInvalidPartError(word);
  return result as string | readonly string[];
}

function createInvalidPartError(part: string): LockKeyError {
  return new LockKeyError(
    `The lock key contains \`${part}\`. A value that the key needs is missing or has the wrong type.`,
  );
}

function appearsInArguments(word: string, args: readonly unknown[]): boolean {
  const pattern = new RegExp(`\\b${word}\\b`, 'i');
  // Breadth-first search: the loop also visits objects added during iteration, and the Set prevents cycles. It holds no
  // strings or numbers, because a client could choose ones with equal hashes.
  const objects = new Set<object>([args]);
  let stringCount = 0;
  for (const object of objects) {
    if (objects.size + stringCount > MAX_SEARCHED_VALUES) break;

    for (const value of Object.values(object) as unknown[]) {
      if (typeof value === 'string' && pattern.test(value)) return true;
      if (typeof value === 'string') stringCount++;
      else if (typeof value === 'object' && value !== null && !ArrayBuffer.isView(value)) objects.add(value);
    }
  }

  return false;
}
