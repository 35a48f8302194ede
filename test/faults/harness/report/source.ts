import { spawnSync } from 'node:child_process';
import { availableParallelism, cpus } from 'node:os';

/** The report cannot be written because it would be misleading. */
export class ReportError extends Error {}

/** The code and the machine that a result was measured on. */
export interface Source {
  readonly commit: string;
  /** The ID of the git tree of lib/. Results belong in the same report only if it is equal. */
  readonly lib: string;
  readonly machine: string;
}

/** The folders whose code decides the result of a run. */
const MEASURED = ['lib', 'test/faults/harness', 'test/support'];

/** @throws ReportError if there is no commit, or the working tree differs from the commit that the report would name */
export function currentSource(cwd = process.cwd()): Source {
  const changes = git(cwd, 'status', '--porcelain', '--', ...MEASURED);
  if (changes !== '') {
    throw new ReportError(`The report names the commit it was measured on. Commit these changes first:\n${changes}`);
  }
  const processors = `${availableParallelism()} × ${cpus()[0]?.model.trim() ?? 'unknown CPU'}`;
  return {
    commit: git(cwd, 'rev-parse', '--short=7', 'HEAD'),
    lib: libraryTree('HEAD', cwd),
    machine: `Node ${process.version}, ${process.platform} ${process.arch}, ${processors}`,
  };
}

/** Like `currentSource`, for runs that are also useful without a report. Passes the reason to `onUnknown`. */
export function findSource(onUnknown: (message: string) => void, cwd = process.cwd()): Source | undefined {
  try {
    return currentSource(cwd);
  } catch (error) {
    if (!(error instanceof ReportError)) throw error;
    onUnknown(`The results of this run are not stored. ${error.message}`);
    return undefined;
  }
}

/** Returns the ID of the git tree of lib/ in a commit. */
export function libraryTree(commit: string, cwd = process.cwd()): string {
  return git(cwd, 'rev-parse', '--verify', '--short=12', '--end-of-options', `${commit}:./lib`);
}

function git(cwd: string, ...args: string[]): string {
  const { status, stdout, stderr, error } = spawnSync('git', args, { cwd, encoding: 'utf8' });
  if (status === 0) return stdout.trimEnd();
  throw new ReportError(
    `The report needs a git commit, but "git ${args.join(' ')}" failed: ${error?.message ?? stderr}`,
  );
}
