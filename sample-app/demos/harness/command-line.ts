import { Command, InvalidArgumentError, Option } from 'commander';
import { getSqliteFile } from '../../src/configuration.js';

/** Creates a demo's argument parser. It exits with code 2 on an invalid argument, and with 0 after `--help`. */
export function createCommand(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .allowExcessArguments(false)
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
}

/** Returns the help text about exit codes. */
export function describeExitCodes(successCondition: string): string {
  return [
    'Exit codes:',
    `  0  ${successCondition}`,
    '  1  the demo ran, but its checks failed',
    '  2  the demo could not run (an invalid argument, or an unreachable backend or database)',
  ].join('\n');
}

export const lockOption = (): Option =>
  new Option(
    '--lock <url>',
    'the lock backend: sqlite:<file>, redis://…, zookeeper://…, postgres://…, mysql://…, mongodb://…, cassandra://… (default: a temporary file)',
  ).env('LOCK_URL');

/** @param contents the data that the demo keeps in the database */
export const databaseOption = (contents: string): Option =>
  new Option(
    '--database <url>',
    `the database for ${contents}: sqlite:<file>, postgres://…, mysql://… (default: a temporary file)`,
  ).env('DATABASE_URL');

export const requestsOption = (defaultValue: number, min: number): Option =>
  new Option('--requests <number>', 'number of requests per run')
    .argParser(integerBetween(min, 100_000))
    .default(defaultValue);

export const jsonOption = (): Option => new Option('--json', 'print the result as one JSON object instead of a table');

/** Returns a parser for an integer from `min` to `max`. */
export function integerBetween(min: number, max: number): (value: string) => number {
  return (value) => {
    const count = Number(value);
    if (/^\d+$/.test(value) && count >= min && count <= max) return count;
    throw new InvalidArgumentError(`Expected an integer from ${min} to ${max}.`);
  };
}

/** Exits with code 2 for the memory backend, which a demo with several processes cannot use. */
export function checkLock(program: Command, lock: string | undefined, fix = 'Use a different --lock.'): void {
  if (lock?.startsWith('memory:')) program.error(`error: The memory backend does not lock across processes. ${fix}`);
}

/**
 * Exits with code 2 if the lock backend and the database use the same SQLite file. Within one process, different SQLite
 * drivers do not see each other's file locks.
 */
export function checkFiles(program: Command, options: { readonly lock?: string; readonly database?: string }): void {
  const lockFile = getSqliteFile(options.lock);
  if (lockFile === undefined || lockFile !== getSqliteFile(options.database)) return;
  program.error('error: --lock and --database must use different SQLite files.');
}
