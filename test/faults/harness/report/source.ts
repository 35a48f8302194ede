import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { join } from 'node:path';
import { listMeasuredCode } from './measured-code.js';

/** The report cannot be written because it would be misleading. */
export class ReportError extends Error {}

/** The code and the machine that a result was measured on. */
export interface Source {
  /** The version in package.json. Unlike the commit, it tells the age of a result in a shallow clone too. */
  readonly version: string;
  readonly commit: string;
  /** A hash of the files of lib/ that the harness runs. Results belong in the same report only if it is equal. */
  readonly lib: string;
  readonly machine: string;
}

/** The code that decides the result of a run, and the file with its version. */
const MEASURED = ['lib', 'test/faults/harness', 'test/support', 'package.json'];
/** What the harness can import. `test/support` borrows helpers from the sample application. */
const IMPORTABLE = [...MEASURED, 'sample-app'];

/** @throws ReportError if there is no commit, or the working tree differs from the commit that the report would name */
export function currentSource(cwd = process.cwd()): Source {
  const changes = git(cwd, ['status', '--porcelain', '--', ...MEASURED]);
  if (changes !== '') {
    throw new ReportError(`The report names the commit it was measured on. Commit these changes first:\n${changes}`);
  }
  const processors = `${availableParallelism()} × ${cpus()[0]?.model.trim() ?? 'unknown CPU'}`;
  return {
    version: readPackageVersion(cwd),
    commit: git(cwd, ['rev-parse', '--short=7', 'HEAD']),
    lib: hashMeasuredCode('HEAD', cwd),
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

export function readPackageVersion(cwd = process.cwd()): string {
  const { version } = JSON.parse(readFileSync(join(cwd, 'package.json'), 'utf8')) as { version: string };
  return version;
}

/** Returns a hash of the files of lib/ that the harness runs, as they are in a commit. */
export function hashMeasuredCode(commit: string, cwd = process.cwd()): string {
  const files = readCommit(commit, cwd);
  const hash = createHash('sha256');
  for (const path of listMeasuredCode(files)) hash.update(`${path}\0${files.get(path)!}\0`);
  return hash.digest('hex').slice(0, 12);
}

/** Returns the text of each file in `IMPORTABLE` by its path. */
function readCommit(commit: string, cwd: string): Map<string, string> {
  const tree = git(cwd, ['ls-tree', '-r', '-z', '--end-of-options', commit, ...IMPORTABLE]);
  const entries = [...tree.matchAll(/ blob (\w+)\t([^\0]+)/g)];
  const output = runGit(cwd, ['cat-file', '--batch=%(objectsize)'], entries.map(([, id]) => id).join('\n'));
  const files = new Map<string, string>();
  // Each file is a line with its size in bytes, its content, and a line break.
  let offset = 0;
  for (const [, , path = ''] of entries) {
    const start = output.indexOf('\n', offset) + 1;
    const end = start + Number(output.toString('utf8', offset, start));
    files.set(path, output.toString('utf8', start, end));
    offset = end + 1;
  }
  return files;
}

const git = (cwd: string, args: readonly string[]): string => runGit(cwd, args).toString().trimEnd();

function runGit(cwd: string, args: readonly string[], input?: string): Buffer {
  const { status, stdout, stderr, error } = spawnSync('git', args, { cwd, input, maxBuffer: Infinity });
  if (status === 0) return stdout;
  throw new ReportError(
    `The report needs a git commit, but "git ${args.join(' ')}" failed: ${error?.message ?? stderr.toString()}`,
  );
}
