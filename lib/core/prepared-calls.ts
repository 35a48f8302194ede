// Lets a decorator validate its options once, and use the result for every call.

import type { Settings, UnavailableOption, UsingOptions } from './contract/options.js';
import { prepare } from './contract/prepare.js';
import type { Lease } from './lease/lease.js';
import type { LeaseSet } from './lease/lease-set.js';
import { getProbe } from './locker-probe.js';
import type { Work } from './using.types.js';

/**
 * Validates `options`, and merges them over the Locker's defaults.
 *
 * @throws LockOptionsError if an option is unknown or invalid
 */
export function prepareSettings(locker: object, options?: UsingOptions & UnavailableOption): Settings {
  return prepare(options, getProbe(locker).defaults);
}

/** Like `Locker.using()`, with the result of {@link prepareSettings} in place of the options. */
export function runWithSettings(
  locker: object,
  keys: string | readonly string[],
  settings: Settings,
  work: Work<Lease | LeaseSet, unknown>,
): Promise<unknown> {
  return getProbe(locker).run(keys, settings, work);
}
