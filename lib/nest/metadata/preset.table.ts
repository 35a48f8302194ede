/*
 * The presets of each Locker. They are not among its options, so that imports of LockModule with different presets still
 * share a Locker. A preset never changes once it is added, so the decorators can cache their settings.
 */

import { isDeepStrictEqual } from 'node:util';
import { LockOptionsError } from '../../core/contract/errors.js';
import type { Locker } from '../../core/locker.js';
import type { Presets, PresetTimes } from './preset.parser.js';

const presetsByLocker = new WeakMap<Locker, Presets>();
const ignoringLockers = new WeakSet<Locker>();

/**
 * Adds the presets of one import of LockModule to its Lockers.
 *
 * @throws LockOptionsError if another import has given one of the names different values. Nothing is added then.
 */
export function addPresets(lockers: readonly Locker[], presets: Presets): void {
  for (const locker of lockers) assertNoConflict(getPresets(locker), presets);
  for (const locker of lockers) presetsByLocker.set(locker, new Map([...getPresets(locker), ...presets]));
}

/** Makes every name an empty preset. Fake locks need this, because they have no configuration. */
export function ignorePresets(locker: Locker): void {
  ignoringLockers.add(locker);
}

export function findPreset(locker: Locker, name: string): PresetTimes | undefined {
  return ignoringLockers.has(locker) ? {} : getPresets(locker).get(name);
}

export function createUnknownPresetError(name: string, method: string, lockers: readonly Locker[]): LockOptionsError {
  const known = new Set(lockers.flatMap((locker) => [...getPresets(locker).keys()]));
  const problem =
    known.size === 0
      ? 'has no presets. Add it to `presets`.'
      : `has no preset with that name. Add it to \`presets\`, or use one of: ${[...known].join(', ')}.`;
  return new LockOptionsError('preset', `of ${method} is '${name}', but LockModule ${problem}`);
}

function getPresets(locker: Locker): Presets {
  return presetsByLocker.get(locker) ?? new Map<string, PresetTimes>();
}

function assertNoConflict(existing: Presets, added: Presets): void {
  for (const [name, times] of added) {
    const other = existing.get(name);
    if (!other || isDeepStrictEqual(other, times)) continue;
    throw new LockOptionsError(
      `presets.${name}`,
      `has different values in two imports of LockModule that share a backend: ${JSON.stringify(other)} and ` +
        `${JSON.stringify(times)}. Give both the same values, or rename one.`,
    );
  }
}
