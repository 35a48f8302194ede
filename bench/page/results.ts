import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { Samples } from '../support/samples.js';

export const RESULTS_FOLDER = 'bench/results';

/** The raw results of one benchmark. */
export interface Result {
  readonly name: string;
  readonly settings: string;
  /** The version of nestjs-locked in package.json. */
  readonly version: string;
  /** Ends with `-dirty` if the library, the sample or the benchmarks had uncommitted changes. */
  readonly commit: string;
  readonly machine: string;
  /** The versions of Node, the servers and the libraries. */
  readonly versions: Readonly<Record<string, string>>;
  readonly seconds: number;
  readonly rounds: number;
  /** The length of a turn, if the cases alternated within each round. */
  readonly turnMs?: number | undefined;
  readonly better?: 'more' | 'less' | undefined;
  readonly rows: readonly Samples[];
}

export function getResultFile(name: string): string {
  return `${RESULTS_FOLDER}/${name}.json`;
}

export function readResult(name: string): Result | undefined {
  const file = getResultFile(name);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Result) : undefined;
}

export function writeResult(name: string, result: Result): void {
  mkdirSync(RESULTS_FOLDER, { recursive: true });
  writeFileSync(getResultFile(name), JSON.stringify(result));
}
