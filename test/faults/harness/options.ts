import { Command, InvalidArgumentError } from 'commander';
import { FAULTS } from './faults/index.js';
import type { Fault } from './faults/fault.js';
import { DEFAULT_PROCESSES } from './harness.js';
import { BACKENDS, ON_REQUEST_BACKENDS } from './backends/index.js';
import type { BackendKind } from './backends/backend-kind.js';

export interface Options {
  readonly backends: readonly BackendKind[];
  readonly faults: readonly Fault[];
  readonly seeds: readonly number[];
  /** How long the fault is injected in each run. */
  readonly ms: number;
  /** The number of worker processes. */
  readonly processes: number;
  readonly leaseMs: number | undefined;
  readonly report: boolean;
}

interface Flags {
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

const NAMED_BACKENDS = [...BACKENDS, ...ON_REQUEST_BACKENDS];

const EPILOGUE = `
Exit codes: 0 if no rule was violated, 1 if a rule was violated, 2 if the harness could not run.

Examples: npm run faults -- --backend redis --fault pause --seed 7 --minutes 1
          npm run faults -- --all --report`;

/** Parses the command line. Exits with code 2 if it is invalid, and with code 0 after `--help`. */
export function readOptions(argv: readonly string[]): Options {
  const program = new Command('npm run faults --')
    .description(
      'Injects faults into backends, networks and processes, and checks that the locks keep their guarantees.',
    )
    .option(
      '--backend <names...>',
      `backends to test: ${[...new Set(NAMED_BACKENDS.map(({ name }) => name))].join(', ')}`,
    )
    .option('--fault <names...>', `faults to inject: ${FAULTS.map(({ id, name }) => `${name} (${id})`).join(', ')}`)
    .option('--all', 'run every fault on every backend')
    .option('--seed <number>', 'seed of the first run', parsePositiveInteger, 1)
    .option('--seeds <number>', 'number of runs per fault and backend, with consecutive seeds', parsePositiveInteger, 1)
    .option('--minutes <number>', 'duration of each run', parseMinutes, 0.05)
    .option('--processes <number>', 'number of worker processes', parseProcessCount, DEFAULT_PROCESSES)
    .option('--lease <ms>', 'override the lease of every run', parsePositiveInteger)
    .option(
      '--report',
      'write the results to docs/reference/faults.md; without a selection, only render the stored results again',
    )
    .addHelpText('after', EPILOGUE)
    .allowExcessArguments(false)
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .parse(argv);
  const flags = program.opts<Flags>();
  const hasSelection = flags.all ?? flags.backend ?? flags.fault;
  if (!hasSelection && !flags.report) program.error('error: nothing is selected. Pass --backend, --fault or --all.');
  if (flags.report && (flags.lease !== undefined || flags.processes !== DEFAULT_PROCESSES)) {
    program.error('error: the report describes the default setup. Remove --lease and --processes, or --report.');
  }
  const rejectUnknown = (kind: string, name: string) =>
    program.error(`error: unknown ${kind} '${name}'. --help lists the valid names.`);
  const backends = selectByName(
    flags.backend ? NAMED_BACKENDS : BACKENDS,
    flags.backend,
    ({ name }) => [name],
    (name) => rejectUnknown('backend', name),
  );
  const faults = selectByName(
    hasSelection ? FAULTS : [],
    flags.fault,
    ({ id, name }) => [id, name],
    (name) => rejectUnknown('fault', name),
  );
  const seeds = Array.from({ length: flags.seeds }, (_, i) => flags.seed + i);
  return {
    backends,
    faults,
    seeds,
    ms: flags.minutes * 60_000,
    processes: flags.processes,
    leaseMs: flags.lease,
    report: flags.report ?? false,
  };
}

function selectByName<T>(
  all: readonly T[],
  requestedNames: readonly string[] | undefined,
  getNames: (item: T) => readonly string[],
  rejectUnknown: (name: string) => void,
): readonly T[] {
  for (const requestedName of requestedNames ?? []) {
    if (!all.some((item) => getNames(item).includes(requestedName))) rejectUnknown(requestedName);
  }
  return requestedNames ? all.filter((item) => getNames(item).some((name) => requestedNames.includes(name))) : all;
}

function parsePositiveInteger(text: string): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= 1 && value <= 1_000_000) return value;
  throw new InvalidArgumentError('Expected an integer from 1 to 1,000,000.');
}

function parseProcessCount(text: string): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= 2 && value <= 16) return value;
  throw new InvalidArgumentError('Expected an integer from 2 to 16.');
}

function parseMinutes(text: string): number {
  const value = Number(text);
  if (value > 0 && value <= 600) return value;
  throw new InvalidArgumentError('Expected a number greater than 0 and at most 600.');
}
