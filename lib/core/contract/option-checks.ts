/* The checks that all options share: of their names, and of simple values. Each throws a LockOptionsError. */

import { LockOptionsError } from './errors.js';
import { convertBooleanText, convertCountText } from './option-text.js';

/**
 * Checks that `options` is an object without unknown properties, which are usually typos.
 *
 * @param parent the name of the option whose value `options` is, if it is nested
 */
export function assertKnownOptions(options: unknown, known: readonly string[], parent?: string): void {
  assertObject(parent ?? 'options', options);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) throw createUnknownOptionError(unknown, known, parent);
}

export function createUnknownOptionError(name: string, known: readonly string[], parent?: string): LockOptionsError {
  const option = (parent === undefined ? '' : `${parent}.`) + name.slice(0, 50);
  const error = new LockOptionsError(option, `is unknown here. Valid options: ${known.join(', ')}.`);
  if (parent === undefined) validOptions.set(error, known);
  return error;
}

/** The options that an error about an unknown option has listed. */
const validOptions = new WeakMap<LockOptionsError, readonly string[]>();

/**
 * Runs `validate` for a caller that handles some options itself, and passes the rest on. An error about an unknown option
 * then lists the caller's options.
 *
 * @param added the options that the caller handles itself
 * @param removed the options that the caller does not offer
 */
export function withOwnOptions<T>(added: readonly string[], removed: readonly string[], validate: () => T): T {
  try {
    return validate();
  } catch (error) {
    if (!(error instanceof LockOptionsError)) throw error;
    const listed = validOptions.get(error);
    if (!listed) throw error;
    const valid = new Set([...listed.filter((name) => !removed.includes(name)), ...added]);
    throw createUnknownOptionError(error.option, [...valid]);
  }
}

export function assertObject(option: string, value: unknown): asserts value is object {
  if (typeof value !== 'object' || value === null) throw new LockOptionsError(option, 'must be an object.');
}

/** Use the result in place of the option, which may be the text 'false'. */
export function parseBoolean(option: string, given: unknown): boolean {
  const value = convertBooleanText(given);
  if (typeof value === 'boolean') return value;
  throw new LockOptionsError(option, 'must be true or false.');
}

export function parseString(option: string, value: unknown): string {
  if (typeof value === 'string') return value;
  throw new LockOptionsError(option, 'must be a string.');
}

/** Both limits are inclusive. Use the result in place of the option, which may be a text. */
export function parseInteger(option: string, given: unknown, min: number, max = Number.MAX_SAFE_INTEGER): number {
  const value = convertCountText(given);
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value;
  const range = max < Number.MAX_SAFE_INTEGER ? `from ${min} to ${max}` : `of at least ${min}`;
  throw new LockOptionsError(option, `must be a whole number ${range}.`);
}

export function parseChoice<const T extends string>(option: string, value: unknown, choices: readonly T[]): T {
  if (choices.includes(value as T)) return value as T;
  throw new LockOptionsError(option, `must be ${choices.map((choice) => `'${choice}'`).join(' or ')}.`);
}
