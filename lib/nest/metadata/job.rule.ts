// Parses the options `once` and `catchUp`, which make a `@Locked` method a job.

import { parseDuration } from '../../core/contract/duration.js';
import { LockKeyError, LockOptionsError } from '../../core/contract/errors.js';
import type { JobOptions } from '../../core/contract/options.js';
import type { Locker } from '../../core/locker.js';
import { prepareJob } from '../../core/recipes/recipe-options.js';
import type { PresetRule } from './preset.rule.js';

export type KeyResolver = (self: unknown, args: readonly unknown[]) => string | readonly string[];

/** The options of a method with `once: 'tick'`. */
export interface JobRule {
  /** The options that are the same on every Locker. */
  readonly options: Pick<JobOptions, 'namespace'>;
  /** `undefined` if the option is not set. The default depends on the schedule. */
  readonly catchUpMs: number | undefined;
  /** Returns all options, including the times of the preset. */
  getOptions(locker: Locker): JobOptions;
  /** @throws LockKeyError if a key function does not return one valid key */
  getKey(instance: unknown): string;
}

export function parseJobOptions(
  resolveKeys: KeyResolver,
  { once, catchUp }: { readonly once: unknown; readonly catchUp: unknown },
  options: JobOptions,
  preset: PresetRule | undefined,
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

  const optionsByLocker = new WeakMap<Locker, JobOptions>();

  const getOptions = (locker: Locker): JobOptions => {
    const known = optionsByLocker.get(locker);
    if (known) return known;
    const merged = { ...options, ...preset?.getTimes(locker) };
    // A job waits for its lock indefinitely.
    delete merged.wait;
    optionsByLocker.set(locker, merged);
    return merged;
  };

  const catchUpMs = catchUp === undefined ? undefined : parseDuration('catchUp', catchUp);
  return { getKey, getOptions, options, catchUpMs };
}
