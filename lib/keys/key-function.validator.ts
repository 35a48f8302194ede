import { LockKeyError } from '../core/contract/errors.js';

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
 * @throws LockKeyError if the result is not a string or a non-empty array, or a key contains a missing value or a
 * stringified object
 */
export function validateKeyFunctionResult(result: unknown, args: readonly unknown[]): string | readonly string[] {
  if (typeof result !== 'string' && !Array.isArray(result)) {
    throw new LockKeyError(
      `A key function must return a string or an array of strings, but it returned ${typeof result}.`,
    );
  }
  const keys = (Array.isArray(result) ? result : [result]) as readonly unknown[];
  if (keys.length === 0)
    throw new LockKeyError('The key function returned an empty array, so there is nothing to lock.');
  for (const key of keys) {
    // The core rejects keys that are not strings.
    const invalidPart = typeof key === 'string' ? findInvalidPart(key, args) : undefined;
    if (invalidPart !== undefined) {
      throw new LockKeyError(
        `The lock key contains \`${invalidPart}\`. A value that the key needs is missing or has the wrong type.`,
      );
    }
  }
  return result as string | readonly string[];
}

function findInvalidPart(key: string, args: readonly unknown[]): string | undefined {
  const words = [...key.matchAll(MISSING_VALUE)].flatMap(([, word]) => word ?? []);
  return STRINGIFIED_OBJECT.exec(key)?.[0] ?? words.find((word) => !appearsInArguments(word, args));
}

function appearsInArguments(word: string, args: readonly unknown[]): boolean {
  const pattern = new RegExp(`\\b${word}\\b`, 'i');
  // Breadth-first search: the loop also visits values added during iteration, and the Set prevents cycles.
  const values = new Set<unknown>(args);
  for (const value of values) {
    if (typeof value === 'string' && pattern.test(value)) return true;
    if (typeof value !== 'object' || value === null || values.size > MAX_SEARCHED_VALUES) continue;
    for (const child of Object.values(value)) values.add(child);
  }
  return false;
}
