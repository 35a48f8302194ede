/* Validates the options of `lead()`, a scheduled job and `once()`, and adds the settings that each of them fixes. */

import { assertKnownOptions } from '../contract/option-checks.js';
import { MAX_LEASE_MS } from '../contract/deadline.js';
import { parseDuration } from '../contract/duration.js';
import type { OnceOptions, Settings } from '../contract/options.js';
import { prepare } from '../contract/prepare.js';

/** Module defaults for `minHold` and `maxHold` do not apply to the recipes that cannot override them. */
export const NO_HOLD_LIMITS = { minHoldMs: 0, maxHoldMs: Infinity };
/** Every run acquires the lock from the backend. */
const NO_HAND_OVER = { turns: 1, handOverMs: 0 };
const MAX_WAIT = { waitMs: MAX_LEASE_MS };

export function prepareLead(options: unknown, defaults?: Settings): Settings {
  if (options !== undefined) assertKnownOptions(options, ['lease', 'namespace', 'label', 'method', 'signal']);
  return { ...prepare(options, defaults), ...MAX_WAIT, ...NO_HOLD_LIMITS, role: 'leader' };
}

export function prepareJob(options: unknown, defaults?: Settings): Settings {
  if (options !== undefined) {
    assertKnownOptions(options, ['lease', 'minHold', 'maxHold', 'warnAfter', 'namespace', 'label', 'method']);
  }

  return { ...prepare(options, defaults), ...MAX_WAIT, ...NO_HAND_OVER, role: 'job' };
}

export function prepareOnce(
  options: OnceOptions = {},
  defaults?: Settings,
): { readonly settings: Settings; readonly keepMs: number | undefined } {
  assertKnownOptions(options, ['lease', 'warnAfter', 'namespace', 'label', 'method', 'signal', 'keep']);
  const { keep, ...lockOptions } = options;
  const keepMs = keep === undefined ? undefined : parseDuration('keep', keep, { min: 1 });
  return {
    settings: { ...prepare(lockOptions, defaults), ...MAX_WAIT, ...NO_HOLD_LIMITS, ...NO_HAND_OVER, role: 'once' },
    keepMs,
  };
}
