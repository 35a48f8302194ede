import { LockKeyError } from '../core/contract/errors.js';

/** A whole part, as `:` separates them: `file:/dev/null` and `note:null and void` are meant. */
const NOTHING = /(?:^|:)(undefined|null|NaN)(?=:|$)/g;
const OBJECT = /\[object \w+\]/;
/** More is not looked at: a request hangs together with all of its server. */
const MOST_VALUES = 10_000;

/**
 * Checks what a key function has made of `args`. Where a value is missing, its text says `undefined`, and all calls
 * without it would share one lock. But somebody may be called Null: a part that says so is meant if a text in `args` has
 * that word, and refused if none has.
 *
 * @throws LockKeyError when it is no key and no list of some
 */
export function validateKeyFunctionResult(made: unknown, args: readonly unknown[]): string | readonly string[] {
  if (typeof made !== 'string' && !Array.isArray(made)) {
    throw new LockKeyError(`A key function must return a string or a list of strings, got ${typeof made}.`);
  }
  const keys = (Array.isArray(made) ? made : [made]) as readonly unknown[];
  if (keys.length === 0) throw new LockKeyError('A key function returned an empty list: there is nothing to lock.');
  for (const key of keys) {
    // The core refuses what is no string.
    const mistake = typeof key === 'string' ? findMistake(key, args) : undefined;
    if (mistake !== undefined) {
      throw new LockKeyError(
        `A key function has written \`${mistake}\` into a key: a value is missing, or is no text.`,
      );
    }
  }
  return made as string | readonly string[];
}

function findMistake(key: string, args: readonly unknown[]): string | undefined {
  const words = [...key.matchAll(NOTHING)].flatMap(([, word]) => word ?? []);
  return OBJECT.exec(key)?.[0] ?? words.find((word) => !isSaid(word, args));
}

function isSaid(word: string, args: readonly unknown[]): boolean {
  const pattern = new RegExp(`\\b${word}\\b`, 'i');
  // Grows while it is read, and has nothing twice.
  const values = new Set<unknown>(args);
  for (const value of values) {
    if (typeof value === 'string' && pattern.test(value)) return true;
    if (typeof value !== 'object' || value === null || values.size > MOST_VALUES) continue;
    for (const part of Object.values(value)) values.add(part);
  }
  return false;
}
