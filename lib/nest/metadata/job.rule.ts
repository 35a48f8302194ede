// Parses the options `once` and `catchUp`, which make a `@Locked` method a job.

import { parseDuration } from '../../core/contract/duration.js';
import { LockKeyError, LockOptionsError } from '../../core/contract/errors.js';
import type { JobOptions } from '../../core/contract/options.js';
import { prepareJob } from '../../core/recipes/recipe-options.js';

export type KeyResolver = (self: unknown, args: readonly unknown[]) => string | readonly string[];

/** The options of a method with `once: 'tick'`. */
export interface JobRule {
  readonly options: JobOptions;
  readonly catchUpMs: number;
  /** @throws LockKeyError if a key function does not return one valid key */
  getKey(instance: unknown): string;
}

export function parseJobOptions(
  resolveKeys: KeyResolver,
  once: unknown,
  catchUp: unknown,
  options: JobOptions,
): JobRule | undefined {
  if (once === undefined) {
    if (catchUp === undefined) return undefined;
    throw new LockOptionsError('catchUp', "requires `once: 'tick'`. Add that option, or remove `catchUp`.");
  }
  if (once !== 'tick') throw new LockOptionsError('once', "must be 'tick'.");
  prepareJob(options);
  const getKey = (instance: unknown): string => {
    const key = resolveKeys(instance, []);
    if (typeof key === 'string') return key;
    throw new LockKeyError(`The key function of the job ${String(options.label)} returned an array. Return one key.`);
  };
  return { getKey, options, catchUpMs: catchUp === undefined ? 0 : parseDuration('catchUp', catchUp) };
}
