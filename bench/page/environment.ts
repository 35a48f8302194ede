import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { RESULTS_FOLDER } from './results.js';

const MODULE_FOLDERS = ['tools/bench/node_modules', 'node_modules'];

export function describeMachine(): string {
  const model = cpus()[0]?.model.trim() ?? 'unknown CPU';
  return `${model}, ${String(availableParallelism())} cores, ${process.platform} ${process.arch}`;
}

export function describeCommit(): string {
  const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8' }).trim();
  const changes = git('status', '--porcelain', '--', 'lib', 'sample-app', 'bench', `:!${RESULTS_FOLDER}`);
  return git('rev-parse', '--short=7', 'HEAD') + (changes === '' ? '' : '-dirty');
}

export function readPackageVersion(name: string): string {
  const file = MODULE_FOLDERS.map((folder) => `${folder}/${name}/package.json`).find(existsSync);
  if (!file) throw new Error(`The package ${name} is not installed. Run the benchmarks with npm run bench.`);
  return readVersion(file);
}

export function readOwnVersion(): string {
  return readVersion('package.json');
}

function readVersion(file: string): string {
  return (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version;
}

/** Formats generated files in the same way as all others. */
export function formatFiles(files: readonly string[]): void {
  execFileSync(process.execPath, ['tools/checks/node_modules/oxfmt/bin/oxfmt', ...files]);
}
