import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark, Measure } from './support/benchmark.js';
import { runInChild } from './support/child.js';
import { barePairs, lockedPairs } from './sqlite.work.js';

const LOCKED = 'acquire + release';

async function withTemporaryFile<T>(work: (file: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-bench-'));
  try {
    return await work(join(folder, 'locks.db'));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

const measureBare: Measure = ({ ms }) =>
  withTemporaryFile((file) => runInChild('sqlite.work', barePairs, { file, ms }));
const measureLocked: Measure = ({ ms }) =>
  withTemporaryFile((file) => runInChild('sqlite.work', lockedPairs, { file, ms }));

export const sqliteUncontended: Benchmark = {
  name: 'SQLite, one process, one uncontended key',
  settings: 'the same table, WAL, synchronous = NORMAL, file in the temporary folder',
  ownCases: [LOCKED],
  cases: {
    'bare INSERT + DELETE': measureBare,
    [LOCKED]: measureLocked,
  },
};
