import type { Benchmark } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { measureImports } from './import.work.js';
import { PLAIN } from './names.js';

const NESTJS_PACKAGES = ['@nestjs/common', '@nestjs/core', '@nestjs/platform-express'];

export const imports: Benchmark = {
  name: 'The imports of a NestJS application, with and without nestjs-locked',
  settings: 'each turn starts a process; both cases include the imports of NestJS',
  better: 'less',
  // About as long as the imports take.
  turnMs: 500,
  cases: {
    [PLAIN.baseline]: () => runInChild('module-cost/import.work', measureImports, NESTJS_PACKAGES),
    [PLAIN.subject]: () => runInChild('module-cost/import.work', measureImports, [...NESTJS_PACKAGES, 'nestjs-locked']),
  },
};
