import { LockOptionsError } from './errors.js';

/** @throws LockOptionsError if `options` is not an object or has an unknown property, which is usually a typo */
export function assertKnownOptions(options: unknown, known: readonly string[]): void {
  if (typeof options !== 'object' || options === null) throw new LockOptionsError('options', 'must be an object.');
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new LockOptionsError(unknown.slice(0, 50), `is unknown here. Valid options: ${known.join(', ')}.`);
  }
}
