import { runReadersAndWriter, READ_MS, type Write } from './readers.work.js';
import type { Benchmark, Metrics, Measure } from './support/benchmark.js';
import { runInChild } from './support/child.js';
import { type WithBackend, withSqliteFile, withServer } from './support/with-backend.js';
import { StartBarrier } from './support/start-barrier.js';
import { jain, percentile } from './support/statistics.js';

const PROCESSES = 4;
const READERS = 25;

/** How long new readers may join the current shared holders. */
const JOIN_MS = 25;

/**
 * Estimates the handoff time in each writer's wait. It subtracts the reads in flight, the join window, and each write
 * that came first, together with the batch of reads that followed that write.
 */
function estimateHandoffTimes(writes: readonly Write[]): number[] {
  return writes.map(({ requested, began }) => {
    const ahead = writes.filter((other) => other.ended > requested && other.ended <= began);
    const writing = ahead.reduce((ms, other) => ms + other.ended - Math.max(requested, other.began), 0);
    return began - requested - writing - (ahead.length + 1) * READ_MS - JOIN_MS;
  });
}

const measureReaders =
  (withBackend: WithBackend, isShared: boolean): Measure =>
  ({ ms }) =>
    withBackend(async (url): Promise<Metrics> => {
      const barrier = new StartBarrier(PROCESSES);
      const input = { url, isShared, readers: READERS, ms };
      const logs = await Promise.all(
        Array.from({ length: PROCESSES }, () => runInChild('readers.work', runReadersAndWriter, input, barrier)),
      );
      const torn = logs.reduce((sum, log) => sum + log.torn, 0);
      if (torn > 0) throw new Error(`${torn} reads overlapped a write.`);
      const reads = logs.flatMap((log) => log.reads);
      const writes = logs.flatMap((log) => log.writes);
      const waits = writes.map(({ requested, began }) => began - requested);
      return {
        'reads/s': reads.reduce((a, b) => a + b, 0) / (ms / 1000),
        Jain: jain(reads),
        'writer wait p50 ms': percentile(waits, 50),
        'p99 ms': percentile(waits, 99),
        'handoffs p99 ms': percentile(estimateHandoffTimes(writes), 99),
      };
    });

function createReadersBenchmark(backend: string, withBackend: WithBackend): Benchmark {
  return {
    name: `${backend}: one key, 4 processes, each with 25 readers and a writer`,
    settings:
      'a read takes 20 ms; a write takes 5 ms, every 200 ms; checks that no read overlaps a write in its process',
    cases: {
      'exclusive readers': measureReaders(withBackend, false),
      "readers with mode: 'shared'": measureReaders(withBackend, true),
    },
  };
}

export const readersBenchmarks: Readonly<Record<string, Benchmark>> = {
  'redis-readers': createReadersBenchmark('Redis', withServer('redis')),
  'postgres-readers': createReadersBenchmark('PostgreSQL', withServer('postgres')),
  'mariadb-readers': createReadersBenchmark('MariaDB', withServer('mariadb')),
  'zookeeper-readers': createReadersBenchmark('ZooKeeper', withServer('zookeeper')),
  'sqlite-readers': createReadersBenchmark('SQLite', withSqliteFile),
};
