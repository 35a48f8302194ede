import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark } from './support/benchmark.js';
import { createContest } from './support/contest.js';
import { PAIR_TURN_MS } from './support/pairs.js';
import { barePairs, lockedPairs } from './sqlite.work.js';

const LOCKED = 'acquire + release';

async function withTemporaryFolder<T>(work: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-bench-'));
  try {
    return await work(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

export const sqliteUncontended: Benchmark = {
  name: 'SQLite, one process, one uncontended key',
  settings: 'the same table, WAL, synchronous = NORMAL, a file for each case in the temporary folder',
  ownCases: [LOCKED],
  ...createContest<string>({
    turnMs: PAIR_TURN_MS,
    withServers: withTemporaryFolder,
    cases: {
      'bare INSERT + DELETE': (processes, folder) => processes.start('sqlite.work', barePairs, folder),
      [LOCKED]: (processes, folder) => processes.start('sqlite.work', lockedPairs, folder),
    },
  }),
};
