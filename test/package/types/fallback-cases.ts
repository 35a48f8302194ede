// Lines of code with each combination of `onBusy` and `onUnavailable`. The work always returns a `Done`.

export interface Cases {
  /** Lines that must compile. */
  readonly valid: string[];
  /** Lines that must not compile, because their type omits a possible result. */
  readonly invalid: string[];
}

/** The code of an option, and the types that it adds to the result. */
type Choice = readonly [code: string, results: readonly string[]];

export const DECLARATIONS = [
  "import { type CallOptions, composeLocked, type Lease, type LeaseSet, Locked, type LockService } from 'nestjs-locked';",
  "import { UseLock, type UsingOptions } from 'nestjs-locked';",
  "import type { Locker } from 'nestjs-locked/core';",
  "import type { provideFakeLocks } from 'nestjs-locked/testing';",
  'declare const locker: Locker, locks: LockService, fake: ReturnType<typeof provideFakeLocks>, flag: boolean;',
  'interface Done { done: 1 } interface Busy { busy: 1 } interface Down { down: 1 }',
  'declare const done: Done, busy: Busy, down: Down;',
  'declare function run<Result>(held: Lease, result: Result): Promise<Result>;',
  'declare function runAll<Result>(held: LeaseSet, result: Result): Promise<Result>;',
  'type Same<A, B> = 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false;',
];

const KEYS = [
  ["'k'", '(lease) => run(lease, done)'],
  ["['a', 'b']", '(set) => runAll(set, done)'],
] as const;

function listChoices(option: string, value: string, type: string): Choice[] {
  const values: Choice[] = [
    ['undefined', []],
    ["'throw'", []],
    ["'skip'", ['undefined']],
    ['() => { throw new Error(); }', []],
    ['async (error) => { throw new Error(error.code); }', []],
    [`() => ${value}`, [type]],
    [`async (error) => error.code ? ${value} : undefined`, [type, 'undefined']],
    ["flag ? 'skip' : 'throw'", ['undefined']],
    [`flag ? 'skip' : () => ${value}`, [type, 'undefined']],
    [`flag ? () => ${value} : undefined`, [type]],
  ];
  return [['', []], ...values.map(([code, results]): Choice => [`${option}: ${code},`, results])];
}

const COMBINATIONS = listChoices('onBusy', 'busy', 'Busy').flatMap(([onBusy, ifBusy]) =>
  listChoices('onUnavailable', 'down', 'Down').map(([onUnavailable, ifDown]): Choice => [
    `{ wait: 0, ${onBusy} ${onUnavailable} }`,
    [...new Set([...ifBusy, ...ifDown])],
  ]),
);

/** `@Locked` cannot tell a literal `onBusy: undefined` from `'throw' | 'skip'`, so it asks for `undefined` in the result. */
const DECORATOR_COMBINATIONS = COMBINATIONS.filter(([options]) => !options.includes('onBusy: undefined'));

const toUnion = (results: readonly string[]): string => ['Done', ...results].join(' | ');

/** @param write Returns a line that expects the given result from a call with the given options. */
function combine(write: (options: string, result: string) => string, combinations = COMBINATIONS): Cases {
  return {
    valid: combinations.map(([options, results]) => write(options, toUnion(results))),
    invalid: combinations.flatMap(([options, results]) =>
      results.map((omitted) => write(options, toUnion(results.filter((result) => result !== omitted)))),
    ),
  };
}

function combineCalls(write: (call: string, result: string) => string): Cases {
  const cases = KEYS.map(([key, work]) =>
    combine((options, result) => write(`locks.using(${key}, ${options}, ${work})`, result)),
  );
  return { valid: cases.flatMap(({ valid }) => valid), invalid: cases.flatMap(({ invalid }) => invalid) };
}

const assign = (call: string, result: string): string => `async () => { const result: ${result} = await ${call}; };`;

/** Its type parameters and arguments hide the declarations of the same names. */
const WRAPPER = '<Done, Busy, Down>(done: Done, busy: Busy, down: Down)';

export const CASES: Readonly<Record<string, Cases>> = {
  'an inferred result': combineCalls(
    (call, result) =>
      `async () => { const result = await ${call}; const same: Same<typeof result, ${result}> = true; };`,
  ),
  // The compiler also infers type arguments from the type that the caller expects.
  'an expected result': combineCalls(assign),
  'a generic wrapper': combineCalls((call, result) => `${WRAPPER}: Promise<${result}> => ${call};`),
  'an async generic wrapper': combineCalls((call, result) => `async ${WRAPPER}: Promise<${result}> => await ${call};`),

  '@Locked': combine(
    (options, result) =>
      `{ class Shop { @Locked('k', ${options}) async sell(): Promise<${result}> { return done; } } }`,
    DECORATOR_COMBINATIONS,
  ),
  'composeLocked()': combine(
    (options, result) =>
      `{ class Shop { @composeLocked(Locked(['a', 'b'], ${options})) async sell(): Promise<${result}> { return done; } } }`,
    DECORATOR_COMBINATIONS,
  ),
  'an empty answer': {
    valid: ['void', 'object'].map(
      (result) =>
        `{ class Shop { @Locked('k', { onBusy: () => ({}) }) async sell(): Promise<${result}> { throw done; } } }`,
    ),
    invalid: ["{ class Shop { @Locked('k', { onBusy: () => ({}) }) async sell(): Promise<Done> { return done; } } }"],
  },
  '@UseLock, which does not check the result': {
    valid: COMBINATIONS.map(([options]) => `{ class Shop { @UseLock(() => 'k', ${options}) sell() {} } }`),
    invalid: [],
  },

  'Locker and the fakes, whose method has the same type': {
    valid: ['locker', 'fake.locks', "locks.on('ledger')"].map(
      (receiver) => `{ const { using } = ${receiver}; const same: Same<typeof using, LockService['using']> = true; }`,
    ),
    invalid: [],
  },

  'a literal that `onBusy` returns': {
    valid: KEYS.flatMap(([key, work]) => [
      assign(`locks.using(${key}, { onBusy: () => 'busy' }, ${work})`, "Done | 'busy'"),
      assign(`locks.using(${key}, { onBusy: () => ({ status: 'busy' }) }, ${work})`, "Done | { status: 'busy' }"),
      assign(`locks.using(${key}, { onBusy: async ({ code }) => [0, code] }, ${work})`, 'Done | [number, string]'),
    ]),
    invalid: KEYS.map(([key, work]) =>
      assign(`locks.using(${key}, { onBusy: () => 'down' }, ${work})`, "Done | 'busy'"),
    ),
  },

  // An explicit type argument turns off the inference of the others, so the compiler must refuse a fallback.
  'an explicit type argument': {
    valid: [
      ...KEYS.map(([key, work]) => assign(`locks.using<Done>(${key}, ${work})`, 'Done')),
      assign("locks.using<Done>('k', { wait: 0 }, (lease) => run(lease, done))", 'Done'),
    ],
    invalid: ["onBusy: 'skip'", 'onBusy: () => busy', "onUnavailable: 'skip'", 'onUnavailable: () => down'].map(
      (option) => assign(`locks.using<Done>('k', { ${option} }, () => done)`, 'Done'),
    ),
  },

  'options that a wrapper passes on': {
    valid: KEYS.flatMap(([key, work]) => [
      `<Done>(done: Done, options?: CallOptions): Promise<Done> => locks.using(${key}, options, ${work});`,
      `<Options extends CallOptions>(options: Options): Promise<Done> => locks.using(${key}, options, ${work});`,
      `(options: CallOptions): Promise<Done> => locks.using(${key}, { ...options, onBusy: () => done }, ${work});`,
      `(options: UsingOptions<Busy>): Promise<Done | Busy | undefined> => locks.using(${key}, options, ${work});`,
      `<Done>(done: Done, options: { wait: 0; onUnavailable?: () => Done }): Promise<Done> => locks.using(${key}, options, ${work});`,
      `(options: { wait: 0; onUnavailable?: 'skip' }): Promise<Done | undefined> => locks.using(${key}, options, ${work});`,
    ]),
    invalid: KEYS.flatMap(([key, work]) => [
      `(options: { wait: 0; onUnavailable: 'skip' }): Promise<Done> => locks.using(${key}, options, ${work});`,
      `(options: UsingOptions<Busy>): Promise<Done | Busy> => locks.using(${key}, options, ${work});`,
    ]),
  },

  'a fallback with a wide type': {
    valid: ['onBusy', 'onUnavailable'].flatMap((option) => [
      `{ class Shop { @Locked('k', { ${option}: () => JSON.parse('1') }) async sell() { return done; } } }`,
      `{ class Shop { @Locked('k', { ${option}: () => ({}) }) async sell(): Promise<object> { return done; } } }`,
    ]),
    invalid: ['onBusy', 'onUnavailable'].map(
      (option) =>
        `{ class Shop { @Locked('k', { ${option}: () => ({}) }) async sell(): Promise<Done | undefined> { return done; } } }`,
    ),
  },

  'arguments of the type any': {
    valid: [
      '(key: any): Promise<Done> => locks.using(key, { wait: 0 }, (lease) => run(lease, done));',
      "(onBusy: any): Promise<Done | undefined> => locks.using('k', { onBusy }, () => done);",
      "(onBusy: any): Promise<Done> => locks.using('k', { onBusy, onUnavailable: 'throw' }, () => done);",
    ],
    invalid: [],
  },

  'the kind of lease': {
    valid: [],
    invalid: [
      "locks.using('k', { wait: 0 }, (set: LeaseSet) => 1);",
      "locks.using(['a', 'b'], { wait: 0 }, (lease: Lease) => 1);",
      "locks.using<number>('k', { wait: 0 }, (set: LeaseSet) => 1);",
      'locks.using(7, { wait: 0 }, () => 1);',
    ],
  },
};
