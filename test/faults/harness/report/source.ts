import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';

/** The report cannot be written because it would be misleading. */
export class ReportError extends Error {}

/** The code and the machine that a result was measured on. */
export interface Source {
  readonly commit: string;
  readonly machine: string;
}

/** The folders whose code decides the result of a run. */
const MEASURED = ['lib', 'test'];

/** @throws ReportError if the working tree differs from the commit that the report would name */
export function currentSource(cwd = process.cwd()): Source {
  const git = (...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' }).trimEnd();
  const changes = git('status', '--porcelain', '--', ...MEASURED);
  if (changes !== '') {
    throw new ReportError(`The report names the commit it was measured on. Commit these changes first:\n${changes}`);
  }
  return {
    commit: git('rev-parse', '--short=7', 'HEAD'),
    machine: `Node ${process.version}, ${process.platform} ${process.arch}, ${availableParallelism()} CPUs`,
  };
}
