import type { LockBackend } from './contract/backend.js';
import { type Clock, systemClock } from './util/clock.js';
import { DEFAULT_QUOTA, type Quota } from './lease/context.js';
import { LockOptionsError } from './contract/errors.js';
import type { ConfiguredLockOptions } from './contract/options.js';

/** Defaults for all locks of one Locker, and its limits. */
export interface LockerOptions extends ConfiguredLockOptions {
  /** Name in telemetry; default `default`. */
  readonly name?: string | undefined;
  readonly quota?: Partial<Quota> | undefined;
  /** Whether two calls that take the same locks in opposite orders are an error. Default: yes, except in production (`NODE_ENV`). */
  readonly checkOrder?: boolean | undefined;
  /** For tests. */
  readonly clock?: Clock | undefined;
}

/** What one caller wants is no default for all: a result that is skipped where nobody expects it, for example. */
const OF_CALLS = ['onBusy', 'onLost', 'awaitRelease', 'signal', 'label', 'permits'];

/** What only a Locker has, given without types too. */
export function validateLockerOptions(backend: Partial<LockBackend> | undefined, options: LockerOptions | null): void {
  if (typeof backend?.acquire !== 'function') {
    throw new LockOptionsError('backend', 'must be a lock store: what memory() or another backend factory returns.');
  }
  if (typeof options !== 'object' || options === null) throw new LockOptionsError('options', 'must be an object.');
  const given = new Map(Object.entries(options));
  const ofCalls = OF_CALLS.find((option) => given.get(option) !== undefined);
  if (ofCalls !== undefined)
    throw new LockOptionsError(ofCalls, 'belongs to a call or a decorator: it is no default for all.');
  if (options.mode === 'shared')
    throw new LockOptionsError('mode', "must not be 'shared' for all locks: give it to a call or a decorator.");
  const { name = 'default', clock = systemClock, checkOrder = true } = options;
  if (typeof name !== 'string' || name === '')
    throw new LockOptionsError('name', 'must be a string that is not empty.');
  if (typeof checkOrder !== 'boolean') throw new LockOptionsError('checkOrder', 'must be true or false.');
  if (typeof (clock as Clock | null)?.setTimer !== 'function') throw new LockOptionsError('clock', 'must be a Clock.');
}

/** Limits that were not given are the defaults. */
export function parseQuota(quota: unknown = {}): Quota {
  if (typeof quota !== 'object' || quota === null) throw new LockOptionsError('quota', 'must be an object.');
  for (const [name, limit] of Object.entries(quota) as [string, unknown][]) {
    if (!Object.hasOwn(DEFAULT_QUOTA, name)) throw new LockOptionsError(`quota.${name}`, 'is unknown here.');
    if (limit === undefined || (typeof limit === 'number' && limit >= 1)) continue;
    throw new LockOptionsError(`quota.${name}`, 'must be a number of at least 1.');
  }
  const given = Object.entries(quota).filter(([, limit]) => limit !== undefined);
  return { ...DEFAULT_QUOTA, ...(Object.fromEntries(given) as Partial<Quota>) };
}
