import { Command, InvalidArgumentError } from 'commander';
import { FAULTS } from './faults/index.js';
import type { Fault } from './faults/fault.js';
import { USUAL_PROCESSES } from './laboratory.js';
import { STORES } from './stores/index.js';
import type { StoreKind } from './stores/store-kind.js';

export interface Options {
  readonly stores: readonly StoreKind[];
  readonly faults: readonly Fault[];
  readonly seeds: readonly number[];
  /** How long the nemesis is at work in each run, in ms. */
  readonly ms: number;
  /** How many contend. */
  readonly processes: number;
  readonly leaseMs: number | undefined;
  readonly report: boolean;
}

interface Given {
  readonly backend?: readonly string[];
  readonly fault?: readonly string[];
  readonly all?: true;
  readonly report?: true;
  readonly seed: number;
  readonly seeds: number;
  readonly minutes: number;
  readonly lease?: number;
  readonly processes: number;
}

const EPILOGUE = `
Exit code: 0 every rule was kept, 1 one was broken, 2 it could not run.

Examples: npm run faults -- --backend redis --fault pause --seed 7 --minutes 1
          npm run faults -- --all --report`;

/** Reads the command line; ends the process with 2 where it is wrong, with 0 after \`--help\`. */
export function readOptions(argv: readonly string[]): Options {
  const program = new Command('npm run faults --')
    .description('Breaks lock stores, networks and processes, again and again, and judges what locks did meanwhile.')
    .option('--backend <names...>', `which stores: ${[...new Set(STORES.map(({ name }) => name))].join(', ')}`)
    .option('--fault <names...>', `which faults: ${FAULTS.map(({ id, name }) => `${name} (${id})`).join(', ')}`)
    .option('--all', 'every fault on every store')
    .option('--seed <number>', 'seed of the first run', wholeNumber, 1)
    .option('--seeds <number>', 'how many runs of each, every one with the next seed', wholeNumber, 1)
    .option('--minutes <number>', 'how long each run goes on', minutes, 0.05)
    .option('--processes <number>', 'how many processes contend', processes, USUAL_PROCESSES)
    .option('--lease <ms>', 'override the lease of every run', wholeNumber)
    .option(
      '--report',
      'write the results to docs/reference/faults.md; without a selection, only render the stored results again',
    )
    .addHelpText('after', EPILOGUE)
    .allowExcessArguments(false)
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .parse(argv);
  const given = program.opts<Given>();
  const isAnyChosen = given.all ?? given.backend ?? given.fault;
  if (!isAnyChosen && !given.report) program.error('error: say which: --backend, --fault, or --all.');
  if (given.report && (given.lease !== undefined || given.processes !== USUAL_PROCESSES)) {
    program.error('error: the report describes the default setup. Remove --lease and --processes, or --report.');
  }
  const refuse = (what: string, name: string) => program.error(`error: there is no ${what} called ${name}.`);
  const stores = chosen(
    STORES,
    given.backend,
    ({ name }) => [name],
    (name) => refuse('store', name),
  );
  const faults = chosen(
    isAnyChosen ? FAULTS : [],
    given.fault,
    ({ id, name }) => [id, name],
    (name) => refuse('fault', name),
  );
  const seeds = Array.from({ length: given.seeds }, (_, i) => given.seed + i);
  return {
    stores,
    faults,
    seeds,
    ms: given.minutes * 60_000,
    processes: given.processes,
    leaseMs: given.lease,
    report: given.report ?? false,
  };
}

function chosen<T>(
  all: readonly T[],
  wishes: readonly string[] | undefined,
  namesOf: (one: T) => readonly string[],
  refuse: (name: string) => void,
): readonly T[] {
  for (const wish of wishes ?? []) {
    if (!all.some((one) => namesOf(one).includes(wish))) refuse(wish);
  }
  return wishes ? all.filter((one) => namesOf(one).some((name) => wishes.includes(name))) : all;
}

function wholeNumber(text: string): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= 1 && value <= 1_000_000) return value;
  throw new InvalidArgumentError('Give a whole number from 1 to 1,000,000.');
}

function processes(text: string): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= 2 && value <= 16) return value;
  throw new InvalidArgumentError('Give a whole number from 2 to 16.');
}

function minutes(text: string): number {
  const value = Number(text);
  if (value > 0 && value <= 600) return value;
  throw new InvalidArgumentError('Give a number above 0, at most 600.');
}
