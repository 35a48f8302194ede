import fc from 'fast-check';
import type { Operation } from '../../unit/core/support/faulty-store.js';

/** How a caller asks for a key; in ms. */
export interface Wish {
  readonly lease: number;
  readonly wait: number;
  readonly handOver?: false | undefined;
  readonly minHold?: number | undefined;
  readonly maxHold?: number | undefined;
}

/** What the network, or the store, does with one call. */
export const FATES = [
  'replyLost',
  'requestLost',
  'failsApplied',
  'failsNotApplied',
  'down',
  'answersLate',
  'arrivesLate',
] as const;
export type Fate = (typeof FATES)[number];

/** Plain data: a counterexample can be read, and kept. `at` is a process, `pick` one of what there is to choose from. */
export type Command =
  | { readonly do: 'acquire'; readonly at: number; readonly key: string; readonly wish: Wish }
  | { readonly do: 'tryAcquire'; readonly at: number; readonly key: string; readonly wish: Wish }
  | { readonly do: 'using'; readonly at: number; readonly key: string; readonly wish: Wish; readonly workMs: number }
  | { readonly do: 'release' | 'releaseAgain' | 'cancel'; readonly pick: number }
  | { readonly do: 'advance'; readonly ms: number }
  | { readonly do: 'stop' | 'sleep' | 'cut' | 'cutReplies'; readonly at: number; readonly ms: number }
  | { readonly do: 'jump'; readonly at: number; readonly ms: number }
  | { readonly do: 'fault'; readonly at: number; readonly of: Operation; readonly fate: Fate; readonly ms: number }
  | { readonly do: 'crash' | 'close'; readonly at: number }
  | { readonly do: 'deleteKey'; readonly key: string };

export type CommandName = Command['do'];
export type CommandOf<Name extends CommandName> = Extract<Command, { readonly do: Name }>;

export interface Scales {
  readonly processes: number;
  readonly keys: readonly string[];
  readonly leases: readonly number[];
  readonly waits: readonly number[];
  /** Longest pause, cut, delay. */
  readonly longMs: number;
  /** How often processes are stopped and cut off, beside what their callers do. */
  readonly harm: number;
  /** Commands that cannot be given there, and those of their kind. */
  readonly without?: readonly CommandName[];
}

/** A list of commands; shorter ones, with smaller numbers, are tried when one has failed. */
export function commands(scales: Scales, length: { minLength: number; maxLength: number }): fc.Arbitrary<Command[]> {
  const at = fc.nat(scales.processes - 1);
  const key = fc.constantFrom(...scales.keys);
  const pick = fc.nat(7);
  const long = fc.integer({ min: 1, max: scales.longMs });
  const wish = fc.record({
    lease: fc.constantFrom(...scales.leases),
    wait: fc.constantFrom(...scales.waits),
    handOver: fc.constantFrom(undefined, undefined, false as const),
    minHold: fc.constantFrom(undefined, undefined, undefined, 30),
    maxHold: fc.constantFrom(undefined, undefined, undefined, 60),
  });
  const of = fc.constantFrom<Operation>('acquire', 'acquire', 'renew', 'renew', 'release', 'abandon', 'freed');
  const name = <Name extends CommandName>(...names: Name[]): fc.Arbitrary<Name> => fc.constantFrom(...names);
  const fault = fc.record({
    do: name('fault'),
    at,
    of,
    fate: fc.constantFrom(...FATES),
    ms: fc.oneof(fc.nat(120), long),
  });
  const choices: readonly (readonly [CommandName, number, fc.Arbitrary<Command>])[] = [
    ['advance', 6, fc.record({ do: name('advance'), ms: fc.oneof(fc.nat(40), long) })],
    ['acquire', 6, fc.record({ do: name('acquire', 'acquire', 'tryAcquire'), at, key, wish })],
    ['using', 4, fc.record({ do: name('using'), at, key, wish, workMs: fc.oneof(fc.nat(20), long) })],
    ['release', 4, fc.record({ do: name('release', 'release', 'releaseAgain', 'cancel'), pick })],
    ['fault', 5, fault],
    ['stop', scales.harm, fc.record({ do: name('stop'), at, ms: long })],
    ['sleep', 1, fc.record({ do: name('sleep'), at, ms: long })],
    ['cut', scales.harm, fc.record({ do: name('cut', 'cutReplies'), at, ms: long })],
    ['jump', 1, fc.record({ do: name('jump'), at, ms: fc.constantFrom(3_600_000, -3_600_000, 40, -40) })],
    ['crash', 1, fc.record({ do: name('crash', 'close'), at })],
    ['deleteKey', 1, fc.record({ do: name('deleteKey'), key })],
  ];
  const possible = choices.filter(([what]) => !scales.without?.includes(what));
  return fc.array(fc.oneof(...possible.map(([, weight, arbitrary]) => ({ weight, arbitrary }))), length);
}
