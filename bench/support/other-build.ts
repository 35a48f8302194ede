import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Benchmark, Measure } from './benchmark.js';
import { startChildrenFrom } from './child.js';
import { NESTJS_LOCKED } from './subject.js';

export const getBuildLabel = (name: string, path: string): string => `${name}, ${path}`;
export const listOwnCases = ({ ownCases = [NESTJS_LOCKED] }: Benchmark): readonly string[] => ownCases;

const COMPILED = fileURLToPath(new URL('../../', import.meta.url));

/**
 * Adds cases that repeat the benchmark's `ownCases` with another build of the library.
 *
 * @param path the result of `npm pack`, or a checkout that has been built
 */
export function withOtherBuild(bench: Benchmark, path: string): Benchmark {
  const cases = { ...bench.cases };
  for (const name of listOwnCases(bench)) {
    const measure = bench.cases[name];
    if (typeof measure !== 'function') throw new Error(`"${bench.name}" has no case named ${name} to compare.`);
    const measureOther: Measure = (scale) => startChildrenFrom(unpack(path), () => measure(scale));
    cases[getBuildLabel(name, path)] = measureOther;
  }
  return { ...bench, cases };
}

/**
 * Unpacks the package with a copy of the compiled benchmarks, in which `nestjs-locked` then resolves to that package.
 * Both builds load the same drivers.
 *
 * @returns the copy of `bench/`
 */
function unpack(path: string): string {
  const folder = join(COMPILED, 'other-build', resolve(path).replace(/[/\\:]/g, '_'));
  const bench = join(folder, 'bench');
  if (existsSync(bench)) return bench;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  if (path.endsWith('.tgz')) execFileSync('tar', ['-xzf', path, '-C', folder, '--strip-components=1']);
  else
    for (const name of ['package.json', 'dist/lib']) cpSync(join(path, name), join(folder, name), { recursive: true });
  for (const name of ['test', 'bench']) cpSync(join(COMPILED, name), join(folder, name), { recursive: true });
  return bench;
}
