// Validates the `presets` option of LockModule.

import { parseDuration } from '../../core/contract/duration.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { assertKnownOptions } from '../../core/contract/option-checks.js';
import type { LockOptions } from '../../core/contract/options.js';
import { prepare } from '../../core/contract/prepare.js';
import { isTurnedOff } from '../../core/contract/option-text.js';

const PRESET_OPTIONS = ['wait', 'lease', 'minHold', 'maxHold', 'warnAfter'] as const;

/** The values of a preset. Durations are in ms, so that '1s' and 1000 are equal. */
export type PresetTimes = Pick<LockOptions, (typeof PRESET_OPTIONS)[number]>;

export type Presets = ReadonlyMap<string, PresetTimes>;

/** @throws LockOptionsError if a preset has an unknown option, or an invalid or `undefined` value */
export function parsePresets(presets: unknown = {}): Presets {
  assertRecord('presets', presets, "{ checkout: { maxHold: '30s' } }");
  return new Map(Object.entries(presets).map(([name, preset]) => [name, parsePreset(`presets.${name}`, preset)]));
}

function parsePreset(path: string, preset: unknown): PresetTimes {
  assertDefined(path, preset);
  assertRecord(path, preset, "{ maxHold: '30s' }");
  assertKnownOptions(preset, PRESET_OPTIONS, path);
  // The getters of a configuration class are inherited.
  const entries = PRESET_OPTIONS.filter((option) => option in preset).map(
    (option) => [option, preset[option]] as const,
  );
  assertValidTimes(path, Object.fromEntries(entries));
  const times: Record<string, number | false> = {};

  for (const [option, value] of entries) {
    assertDefined(`${path}.${option}`, value);
    times[option] = isTurnedOff(value) ? false : parseDuration(option, value);
  }

  return times;
}

/** Applies the checks of the core, whose errors do not say which preset an option belongs to. */
function assertValidTimes(path: string, preset: object): void {
  try {
    prepare(preset);
  } catch (error) {
    if (!(error instanceof LockOptionsError)) throw error;
    const problem = error.message.replace(`Option \`${error.option}\` `, '');
    throw new LockOptionsError(`${path}.${error.option}`, problem);
  }
}

function assertDefined(path: string, value: unknown): void {
  if (value !== undefined) return;
  throw new LockOptionsError(
    path,
    'is undefined. If it comes from an environment variable, is that variable set? Give it a value, or remove it.',
  );
}

/** A Map or a Promise has no own properties, so it would pass as an empty object. */
function assertRecord(path: string, value: unknown, example: string): asserts value is Record<string, unknown> {
  if (Object.prototype.toString.call(value) === '[object Object]') return;
  throw new LockOptionsError(path, `must be an object such as ${example}.`);
}
