import { MAX_LEASE_MS, MIN_LEASE_MS } from './deadline.js';
import { parseDuration } from './duration.js';
import { LockOptionsError } from './errors.js';
import type { HandOver, Settings, UsingOptions } from './options.js';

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

/** A store reads all of them whenever one is taken. */
const MOST_PERMITS = 1_000;

type Reader = (value: unknown) => Partial<Settings>;

const day = { max: MAX_LEASE_MS };
const READERS: Readonly<Record<keyof UsingOptions, Reader>> = {
  wait: (value) => ({ waitMs: parseDuration('wait', value, day) }),
  lease: (value) => ({ leaseMs: parseDuration('lease', value, { min: MIN_LEASE_MS, max: MAX_LEASE_MS }) }),
  minHold: (value) => ({ minHoldMs: parseDuration('minHold', value, day) }),
  maxHold: (value) => ({ maxHoldMs: parseDuration('maxHold', value, { min: 1, max: MAX_LEASE_MS }) }),
  mode: (value) => {
    if (value === 'exclusive' || value === 'shared') return { mode: value };
    throw new LockOptionsError('mode', "must be 'exclusive' or 'shared'.");
  },
  permits: (value) => {
    if (Number.isSafeInteger(value) && (value as number) >= 1 && (value as number) <= MOST_PERMITS)
      return { permits: value as number };
    throw new LockOptionsError('permits', `must be a whole number from 1 to ${String(MOST_PERMITS)}.`);
  },
  handOver: readHandOver,
  namespace: (value) => ({ namespace: readNamespace(value) }),
  label: (value) => {
    if (typeof value === 'string') return { label: value };
    throw new LockOptionsError('label', 'must be a string.');
  },
  onBusy: (value) => {
    if (value === 'throw' || value === 'skip') return { onBusy: value };
    if (typeof value === 'function') return { onBusy: value as UsingOptions['onBusy'] & {} };
    throw new LockOptionsError('onBusy', "must be 'throw', 'skip' or a function.");
  },
  onLost: (value) => {
    if (value === 'throw' || value === 'return') return { onLost: value };
    throw new LockOptionsError('onLost', "must be 'throw' or 'return'.");
  },
  awaitRelease: (value) => {
    if (typeof value === 'boolean') return { awaitRelease: value };
    throw new LockOptionsError('awaitRelease', 'must be true or false.');
  },
  signal: (value) => {
    if (value instanceof AbortSignal) return { signal: value };
    throw new LockOptionsError('signal', 'must be an AbortSignal.');
  },
};

/** Options that were read once and need no second look; made by {@link prepareForReuse}. */
const prepared = new WeakSet<object>();

/**
 * Checks `options` and lays them over `defaults`. What was prepared already is returned as it is.
 *
 * @throws LockOptionsError naming the option that is unknown or out of bounds
 */
export function prepare(options: unknown, defaults: Settings = DEFAULT_SETTINGS): Settings {
  if (options === undefined) return defaults;
  if (typeof options !== 'object' || options === null) throw new LockOptionsError('options', 'must be an object.');
  if (prepared.has(options)) return options as Settings;
  const read = readAll(options, READERS, '');
  if (read === undefined) return defaults;
  if (read.permits !== undefined && read.mode === 'exclusive')
    throw new LockOptionsError('permits', "lets several callers in at once, so `mode` must not be 'exclusive'.");
  const settings: Settings = { ...defaults, ...read, ...(read.permits === undefined ? {} : { mode: 'shared' }) };
  if (settings.minHoldMs > settings.maxHoldMs) {
    throw new LockOptionsError('minHold', 'must not be longer than `maxHold`.');
  }
  return settings;
}

/** As {@link prepare}, for settings that come back as options. Remembering them costs too much to do it for every call. */
export function prepareForReuse(options: unknown, defaults: Settings): Settings {
  // The caller gets a copy, so it cannot change the defaults.
  const settings = prepare(options, { ...defaults });
  prepared.add(settings);
  return settings;
}

/** Reads own properties only: what hides in a prototype is no option. Returns `undefined` if no option is set. */
function readAll(
  options: object,
  readers: Readonly<Record<string, Reader>>,
  path: string,
): Partial<Settings> | undefined {
  let read: Partial<Settings> | undefined;
  for (const name of Object.keys(options)) {
    if (!Object.hasOwn(readers, name)) {
      const known = Object.keys(readers).join(', ');
      throw new LockOptionsError(path + name.slice(0, 50), `is unknown here; known are ${known}.`);
    }
    const value: unknown = (options as Record<string, unknown>)[name];
    if (value !== undefined) read = Object.assign(read ?? {}, readers[name]?.(value));
  }
  return read;
}

const HAND_OVER: Readonly<Record<keyof HandOver, Reader>> = {
  turns: (value) => {
    if (Number.isSafeInteger(value) && (value as number) >= 1) return { turns: value as number };
    throw new LockOptionsError('handOver.turns', 'must be a whole number of at least 1.');
  },
  time: (value) => ({ handOverMs: parseDuration('handOver.time', value, day) }),
};

function readHandOver(value: unknown): Partial<Settings> {
  if (value === false) return { turns: 1, handOverMs: 0 };
  if (typeof value === 'object' && value !== null) {
    return readAll(value, HAND_OVER, 'handOver.') ?? {};
  }
  throw new LockOptionsError('handOver', 'must be `false` or an object with `turns` and `time`.');
}

function readNamespace(value: unknown): string {
  // No ':' inside, so that namespace and key can be told apart: 'a' + 'b:c' is not 'a:b' + 'c'.
  if (typeof value === 'string' && /^[\w.~-]{1,64}$/.test(value)) return value;
  throw new LockOptionsError('namespace', 'must be 1 to 64 letters, digits or any of . _ ~ -');
}
