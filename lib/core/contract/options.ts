import type { LockMode } from './backend.js';
import { checkKnown } from './check-known.js';
import { MAX_LEASE_MS, MIN_LEASE_MS } from './deadline.js';
import { type ConfiguredDuration, type Duration, parseDuration } from './duration.js';
import { type LockBusyError, LockOptionsError, type LockTimeoutError } from './errors.js';

/** How often a hold may pass from caller to caller of one process before other processes get their chance. */
export interface HandOver<D = Duration> {
  /** Callers served by one grant; default 64, limited by what the store can carry. */
  readonly turns?: number | undefined;
  /** How long one grant may be passed on; default 25 ms. */
  readonly time?: D | undefined;
}

/** How one lock is taken and kept. `D` is {@link Duration} in code, plain text too in configuration. */
export interface LockOptions<D = Duration> {
  /** How long to wait for the key; default 15 s, at most 24 h, 0 = try once. */
  readonly wait?: D | undefined;
  /** Length of the lease, 150 ms to 24 h, default 10 s; renewed by itself as long as the process lives. */
  readonly lease?: D | undefined;
  /** Keep the key at least so long, even if the work is done sooner; at most 24 h. For schedules on skewed clocks. */
  readonly minHold?: D | undefined;
  /** Hold the key at most so long: then the lease is lost, with reason `maxHold`, and the next caller proceeds. */
  readonly maxHold?: D | undefined;
  /**
   * `'exclusive'` (default): one caller at a time. `'shared'`: any number of callers at once, over all processes, and nobody with the
   * exclusive lock meanwhile. For reading what others rebuild.
   */
  readonly mode?: LockMode | undefined;
  /** So many callers at once, over all processes. If they name different numbers, the smallest one counts. */
  readonly permits?: number | undefined;
  /** `false`: every caller goes through the store. */
  readonly handOver?: HandOver<D> | false | undefined;
  /** What keeps keys of different applications apart in one store; no `:` in it. */
  readonly namespace?: string | undefined;
}

/** For calls: the same, and the caller's own way to stop waiting. */
export interface CallOptions extends LockOptions {
  /** Stops waiting when aborted. It does not end a lease that was granted. */
  readonly signal?: AbortSignal | undefined;
  /** Name of this lock in telemetry, instead of its key, whose values would be without bound. */
  readonly label?: string | undefined;
}

/** For leaders, who wait for as long as it takes and hold the key for as long as they can. */
export type LeadOptions = Pick<CallOptions, 'lease' | 'namespace' | 'label'>;

/** For jobs that are done once for each tick. They wait as leaders do. */
export type JobOptions = Pick<CallOptions, 'lease' | 'minHold' | 'maxHold' | 'namespace' | 'label'>;

/** Options of `once()`, for work that is done once. */
export interface OnceOptions extends Pick<CallOptions, 'lease' | 'namespace' | 'label' | 'signal'> {
  /** After this time the work can be done again. Default: never. */
  readonly keep?: Duration | undefined;
}

/** What the key being taken means to the caller: tried once, or waited in vain. */
export type Taken = LockBusyError | LockTimeoutError;

export interface UsingOptions<OnBusy = unknown> extends CallOptions {
  /** When the key stays taken: throw (default), skip the work and return `undefined`, or a function's value. */
  readonly onBusy?: 'throw' | 'skip' | ((busy: Taken) => OnBusy | Promise<OnBusy>) | undefined;
  /** When the lease was lost while the work was done: throw LockLostError (default), or return the result anyway. */
  readonly onLost?: 'throw' | 'return' | undefined;
  /**
   * `false`: the caller gets the result before the store has the key back, a round trip sooner. Another process may find the key taken
   * for that long. Default: true.
   */
  readonly awaitRelease?: boolean | undefined;
}

/** Options as the core works with them: checked, in ms, complete. */
export interface Settings {
  readonly waitMs: number;
  readonly leaseMs: number;
  readonly minHoldMs: number;
  readonly maxHoldMs: number;
  readonly mode: LockMode;
  /** Of the mode `shared`. */
  readonly permits: number;
  readonly turns: number;
  readonly handOverMs: number;
  readonly namespace: string;
  readonly label: string;
  readonly onBusy: UsingOptions['onBusy'] & {};
  readonly onLost: 'throw' | 'return';
  readonly awaitRelease: boolean;
  readonly signal: AbortSignal | undefined;
  /** The caller asks again if it is refused, so nobody is told of that. It waits for the store until then (monotonic). */
  readonly trialUntil?: number;
  /** What the caller holds while it waits. */
  readonly held?: HeldLocks | undefined;
}

/** The locks that the running work holds, innermost first. `Order` is the lock-order checker of the Locker that granted each one. */
export interface HeldLocks<Order = unknown> {
  readonly lease: {
    readonly storeKey: string;
    readonly mode: LockMode;
    readonly isLive: boolean;
    readonly context: { readonly order: Order | undefined };
  };
  readonly outer: HeldLocks<Order> | undefined;
}

export const DEFAULTS: Settings = {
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
export function prepare(options: unknown, defaults: Settings = DEFAULTS): Settings {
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

/** As {@link prepare}: what a leader cannot be told is unknown here. */
export function prepareLead(options: unknown, defaults?: Settings): Settings {
  if (options !== undefined) checkKnown(options, ['lease', 'namespace', 'label']);
  return { ...asLongAsItTakes(prepare(options, defaults)), ...UNBOUND };
}

/** As {@link prepare}, for jobs. */
export function prepareJob(options: unknown, defaults?: Settings): Settings {
  if (options !== undefined) checkKnown(options, ['lease', 'minHold', 'maxHold', 'namespace', 'label']);
  return { ...asLongAsItTakes(prepare(options, defaults)), ...ALONE };
}

/** As {@link prepare}, for work that is done once. */
export function prepareOnce(
  options: OnceOptions = {},
  defaults?: Settings,
): { readonly settings: Settings; readonly keepMs: number | undefined } {
  checkKnown(options, ['lease', 'namespace', 'label', 'signal', 'keep']);
  const { keep, ...ofLock } = options;
  const keepMs = keep === undefined ? undefined : parseDuration('keep', keep, { min: 1 });
  return { settings: { ...asLongAsItTakes(prepare(ofLock, defaults)), ...UNBOUND, ...ALONE }, keepMs };
}

/** What all locks are told of their length is not meant for those who cannot say otherwise. */
export const UNBOUND = { minHoldMs: 0, maxHoldMs: Infinity };

/** Each run goes through the store: nobody of this process takes the lock over. */
const ALONE = { turns: 1, handOverMs: 0 };

function asLongAsItTakes(settings: Settings): Settings {
  return { ...settings, waitMs: MAX_LEASE_MS };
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

/** Module options carry durations from configuration; the same readers check them. */
export type ConfiguredLockOptions = LockOptions<ConfiguredDuration>;
