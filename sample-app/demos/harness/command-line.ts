import { resolve } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';

/** The command line of a show: ends the process with 2 where it is wrong, with 0 after `--help`. */
export function commandLine(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .allowExcessArguments(false)
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
}

export const lockOption = (): Option =>
  new Option(
    '--lock <url>',
    'the lock store: sqlite:<file>, redis://…, zookeeper://…, postgres://…, mysql://… (default: a throw-away file)',
  ).env('LOCK_URL');

/** @param what the show keeps there */
export const databaseOption = (what: string): Option =>
  new Option('--database <url>', `${what}: sqlite:<file>, postgres://…, mysql://… (default: a throw-away file)`).env(
    'DATABASE_URL',
  );

export const requestsOption = (preset: number, least: number): Option =>
  new Option('--requests <number>', 'how many requests four processes get')
    .argParser(between(least, 100_000))
    .default(preset);

export const jsonOption = (): Option => new Option('--json', 'print the result as one JSON object instead of a table');

/** Reads a whole number. */
export function between(least: number, most: number): (value: string) => number {
  return (value) => {
    const count = Number(value);
    if (/^\d+$/.test(value) && count >= least && count <= most) return count;
    throw new InvalidArgumentError(`Give a whole number from ${least} to ${most}.`);
  };
}

/** For a show with several processes. Ends this one with 2 where they could not share the locks. */
export function checkLock(program: Command, lock: string | undefined, cure = 'Give another --lock.'): void {
  if (lock?.startsWith('memory:')) program.error(`error: memory: locks within one process only. ${cure}`);
}

/** Ends the process with 2 where both stores are one file: different drivers do not see each other's locks within one process. */
export function checkFiles(program: Command, options: { readonly lock?: string; readonly database?: string }): void {
  const lockFile = fileOf(options.lock);
  if (lockFile === undefined || lockFile !== fileOf(options.database)) return;
  program.error('error: --lock and --database need a SQLite file each.');
}

function fileOf(url: string | undefined): string | undefined {
  const [, path] = /^sqlite:(?:\/\/)?([^?]+)/.exec(url ?? '') ?? [];
  return path && resolve(path);
}
