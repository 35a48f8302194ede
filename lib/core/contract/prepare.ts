import { MAX_LEASE_MS, MIN_LEASE_MS } from './deadline.js';
import { parseDuration } from './duration.js';
import { LockOptionsError } from './errors.js';
import { parseNamespace } from './namespace.js';
import type { HandOver, Settings, UnavailableOption, UsingOptions } from './options.js';
import {
  assertObject,
  createUnknownOptionError,
  parseBoolean,
  parseChoice,
  parseInteger,
  parseString,
} from './option-checks.js';
import { isTurnedOff } from './option-text.js';

export const DEFAULT_SETTINGS: Settings = {
  waitMs: 15_000,
  leaseMs: 10_000,
  minHoldMs: 0,
  maxHoldMs: Infinity,
  mode: 'exclusive',
  permits: Infinity,
  turns: 64,
  handOverMs: 25,
  namespace: '',
  label: '',
  onBusy: 'throw',
  onLost: 'throw',
  awaitRelease: true,
  signal: undefined,
};

/** Limited because a backend reads all holders of a key whenever it grants a permit. */
export const MAX_PERMITS = 1_000;

type OptionParser = (value: unknown) => Partial<Settings>;

const UP_TO_ONE_DAY = { max: MAX_LEASE_MS };
const OPTION_PARSERS: Readonly<Record<keyof UsingOptions | keyof UnavailableOption, OptionParser>> = {
  wait: (value) => ({ waitMs: parseDuration('wait', value, UP_TO_ONE_DAY) }),
  lease: (value) => ({ leaseMs: parseDuration('lease', value, { min: MIN_LEASE_MS, max: MAX_LEASE_MS }) }),
  minHold: (value) => ({ minHoldMs: parseDuration('minHold', value, UP_TO_ONE_DAY) }),
  maxHold: (value) => ({ maxHoldMs: parseDuration('maxHold', value, { min: 1, max: MAX_LEASE_MS }) }),
  mode: (value) => ({ mode: parseChoice('mode', value, ['exclusive', 'shared']) }),
  permits: (value) => ({ permits: parseInteger('permits', value, 1, MAX_PERMITS) }),
  handOver: parseHandOver,
  namespace: (value) => ({ namespace: parseNamespace(value) }),
  label: (value) => ({ label: parseString('label', value) }),
  method: (value) => ({ method: parseString('method', value) }),
  warnAfter: (value) => ({
    warnAfterMs: isTurnedOff(value) ? Infinity : parseDuration('warnAfter', value, { min: 1_000 }),
  }),
  reentrant: (value) => ({ reentrant: parseBoolean('reentrant', value) }),
  onBusy: (value) => parseFallback('onBusy', value),
  onUnavailable: (value) => parseFallback('onUnavailable', value),
  onLost: (value) => ({ onLost: parseChoice('onLost', value, ['throw', 'return']) }),
  awaitRelease: (value) => ({ awaitRelease: parseBoolean('awaitRelease', value) }),
  signal: (value) => {
    if (value instanceof AbortSignal) return { signal: value };
    throw new LockOptionsError('signal', 'must be an AbortSignal.');
  },
};

/**
 * Validates `options` and merges them over `defaults`.
 *
 * @throws LockOptionsError if an option is unknown or invalid
 */
export function prepare(options: unknown, defaults: Settings = DEFAULT_SETTINGS): Settings {
  if (options === undefined) return defaults;
  assertObject('options', options);
  const parsed = parseOptions(options, OPTION_PARSERS);
  if (parsed === undefined) return defaults;

  if (parsed.permits !== undefined && parsed.mode === 'exclusive') {
    throw new LockOptionsError(
      'permits',
      "allows several concurrent holders, so it cannot be combined with `mode: 'exclusive'`. Remove one of the two.",
    );
  }

  const settings: Settings = { ...defaults, ...parsed, ...(parsed.permits === undefined ? {} : { mode: 'shared' }) };

  if (settings.minHoldMs > settings.maxHoldMs) {
    throw new LockOptionsError('minHold', 'must not be longer than `maxHold`.');
  }

  return settings;
}

/** Parses own properties only, and ignores inherited ones. Returns `undefined` if no option is set. */
function parseOptions(
  options: object,
  parsers: Readonly<Record<string, OptionParser>>,
  parent?: string,
): Partial<Settings> | undefined {
  let parsed: Partial<Settings> | undefined;
  for (const name of Object.keys(options)) {
    if (!Object.hasOwn(parsers, name)) throw createUnknownOptionError(name, Object.keys(parsers), parent);
    const value: unknown = (options as Record<string, unknown>)[name];
    if (value !== undefined) parsed = Object.assign(parsed ?? {}, parsers[name]?.(value));
  }

  return parsed;
}

const HAND_OVER_PARSERS: Readonly<Record<keyof HandOver, OptionParser>> = {
  turns: (value) => ({ turns: parseInteger('handOver.turns', value, 1) }),
  time: (value) => ({ handOverMs: parseDuration('handOver.time', value, UP_TO_ONE_DAY) }),
};

function parseHandOver(value: unknown): Partial<Settings> {
  if (isTurnedOff(value)) return { turns: 1, handOverMs: 0 };

  if (typeof value === 'object' && value !== null) {
    return parseOptions(value, HAND_OVER_PARSERS, 'handOver') ?? {};
  }

  throw new LockOptionsError('handOver', 'must be `false` or an object with `turns` and `time`.');
}

function parseFallback(name: 'onBusy' | 'onUnavailable', value: unknown): Partial<Settings> {
  if (value === 'throw' || value === 'skip' || typeof value === 'function') return { [name]: value };
  throw new LockOptionsError(name, "must be 'throw', 'skip' or a function.");
}
