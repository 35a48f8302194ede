import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Benchmark, Measure } from './benchmark.js';
import { startChildrenFrom } from './child.js';
import { NESTJS_LOCKED } from './subject.js';

export const OTHER_BUILD = `${NESTJS_LOCKED}, other build`;

const COMPILED = fileURLToPath(new URL('../../', import.meta.url));

/**
 * Adds a case that runs the `nestjs-locked` case of the benchmark with another build of the library.
 *
 * @param tarball the result of `npm pack`
 */
export function withOtherBuild(bench: Benchmark, tarball: string): Benchmark {
  const measure = bench.cases[NESTJS_LOCKED];
  if (typeof measure !== 'function') throw new Error(`"${bench.name}" has no case named ${NESTJS_LOCKED} to compare.`);
  const measureOther: Measure = (scale) => startChildrenFrom(unpack(tarball), () => measure(scale));
  return { ...bench, cases: { ...bench.cases, [OTHER_BUILD]: measureOther } };
}

/**
 * Unpacks the package with a copy of the compiled benchmarks, in which `nestjs-locked` then resolves to that package.
 * Both builds load the same drivers.
 *
 * @returns the copy of `bench/`
 */
function unpack(tarball: string): string {
  const folder = join(COMPILED, 'other-build', basename(tarball));
  const bench = join(folder, 'bench');
  if (existsSync(bench)) return bench;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  execFileSync('tar', ['-xzf', tarball, '-C', folder, '--strip-components=1']);
  for (const name of ['test', 'bench']) cpSync(join(COMPILED, name), join(folder, name), { recursive: true });
  return bench;
}
