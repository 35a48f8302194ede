import * as fc from 'fast-check';
import type { HandOver, LockMode } from '../../../lib/core/index.js';
import type { Operation } from '../../support/core/faulty-backend.js';

/** The lock options of a call. Durations are in ms. */
export interface CallOptions {
  readonly lease: number;
  readonly wait: number;
  readonly mode?: LockMode | undefined;
  readonly permits?: number | undefined;
  readonly handOver?: HandOver | false | undefined;
  readonly minHold?: number | undefined;
  readonly maxHold?: number | undefined;
}

/** What a network or backend fault can do to one call. */
export const FAULT_EFFECTS = [
  'replyLost',
  'requestLost',
  'failsApplied',
  'failsNotApplied',
  'down',
  'replyDelayed',
  'requestDelayed',
] as const;
export type FaultEffect = (typeof FAULT_EFFECTS)[number];

/**
 * Commands are plain data, so that a counterexample can be printed and saved. `at` is the index of a process. `pick`
 * selects a lease or call, modulo the number available.
 */
export type Command =
  | { readonly do: 'acquire'; readonly at: number; readonly key: string; readonly options: CallOptions }
  | { readonly do: 'tryAcquire'; readonly at: number; readonly key: string; readonly options: CallOptions }
  | {
      readonly do: 'using';
      readonly at: number;
      readonly key: string;
      readonly options: CallOptions;
      readonly workMs: number;
    }
  | { readonly do: 'release' | 'releaseAgain' | 'cancel'; readonly pick: number }
  | { readonly do: 'advance'; readonly ms: number }
  | { readonly do: 'stop' | 'sleep' | 'cut' | 'cutReplies'; readonly at: number; readonly ms: number }
  | { readonly do: 'jump'; readonly at: number; readonly ms: number }
  | {
      readonly do: 'fault';
      readonly at: number;
      readonly operation: Operation;
      readonly effect: FaultEffect;
      readonly ms: number;
    }
  | { readonly do: 'crash' | 'close'; readonly at: number }
  | { readonly do: 'deleteKey'; readonly key: string };

export type CommandName = Command['do'];
export type CommandOf<Name extends CommandName> = Extract<Command, { readonly do: Name }>;

export interface ModelParameters {
  readonly processes: number;
  readonly keys: readonly string[];
  readonly leases: readonly number[];
  readonly waits: readonly number[];
  /** Each call takes one of these, which override its other options. By default, all calls are exclusive. */
  readonly variants?: readonly Pick<CallOptions, 'mode' | 'permits' | 'handOver'>[];
  /** The longest pause, network cut or delay. */
  readonly maxDurationMs: number;
  /** The weight of `stop` and `cut` commands relative to the other commands. */
  readonly faultWeight: number;
  /**
   * Commands that the model does not support. Each name excludes its whole group, for example `cut` and `cutReplies`.
   */
  readonly excluded?: readonly CommandName[];
}

/** Generates lists of commands. After a failure, fast-check shrinks the list and the numbers in it. */
export function generateCommands(
  parameters: ModelParameters,
  length: { minLength: number; maxLength: number },
): fc.Arbitrary<Command[]> {
  const at = fc.nat(parameters.processes - 1);
  const key = fc.constantFrom(...parameters.keys);
  const pick = fc.nat(7);
  const duration = fc.integer({ min: 1, max: parameters.maxDurationMs });
  const commonOptions = fc.record({
    lease: fc.constantFrom(...parameters.leases),
    wait: fc.constantFrom(...parameters.waits),
    handOver: fc.constantFrom(undefined, undefined, false as const),
    minHold: fc.constantFrom(undefined, undefined, undefined, 30),
    maxHold: fc.constantFrom(undefined, undefined, undefined, 60),
  });
  const options: fc.Arbitrary<CallOptions> = parameters.variants
    ? fc
        .tuple(commonOptions, fc.constantFrom(...parameters.variants))
        .map(([common, variant]) => ({ ...common, ...variant }))
    : commonOptions;
  const operation = fc.constantFrom<Operation>('acquire', 'acquire', 'renew', 'renew', 'release', 'abandon', 'freed');
  const name = <Name extends CommandName>(...names: Name[]): fc.Arbitrary<Name> => fc.constantFrom(...names);
  const fault = fc.record({
    do: name('fault'),
    at,
    operation,
    effect: fc.constantFrom(...FAULT_EFFECTS),
    ms: fc.oneof(fc.nat(120), duration),
  });
  const choices: readonly (readonly [CommandName, number, fc.Arbitrary<Command>])[] = [
    ['advance', 6, fc.record({ do: name('advance'), ms: fc.oneof(fc.nat(40), duration) })],
    ['acquire', 6, fc.record({ do: name('acquire', 'acquire', 'tryAcquire'), at, key, options })],
    ['using', 4, fc.record({ do: name('using'), at, key, options, workMs: fc.oneof(fc.nat(20), duration) })],
    ['release', 4, fc.record({ do: name('release', 'release', 'releaseAgain', 'cancel'), pick })],
    ['fault', 5, fault],
    ['stop', parameters.faultWeight, fc.record({ do: name('stop'), at, ms: duration })],
    ['sleep', 1, fc.record({ do: name('sleep'), at, ms: duration })],
    ['cut', parameters.faultWeight, fc.record({ do: name('cut', 'cutReplies'), at, ms: duration })],
    ['jump', 1, fc.record({ do: name('jump'), at, ms: fc.constantFrom(3_600_000, -3_600_000, 40, -40) })],
    ['crash', 1, fc.record({ do: name('crash', 'close'), at })],
    ['deleteKey', 1, fc.record({ do: name('deleteKey'), key })],
  ];
  const enabled = choices.filter(([commandName]) => !parameters.excluded?.includes(commandName));
  return fc.array(fc.oneof(...enabled.map(([, weight, arbitrary]) => ({ weight, arbitrary }))), length);
}
