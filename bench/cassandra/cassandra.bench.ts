import { randomUUID } from 'node:crypto';
import { lockTableCql } from 'nestjs-locked/cassandra';
import { keyspaceOf, withCassandra } from '../../test/support/clients/with-cassandra.js';
import { startServer } from '../../test/support/servers/start-server.js';
import { CREATE_BARE_TABLE } from '../adapters/cassandra/row.js';
import { type Benchmark, type Measure, withoutBaseline } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { countExclusionViolations, countTokenViolations, summariseGrants } from '../support/grant-metrics.js';
import { StartBarrier } from '../support/start-barrier.js';
import {
  assertLibraryGuarantee,
  assertNoViolations,
  CONTROL,
  NESTJS_LOCKED,
  type Subject,
} from '../support/subject.js';
import { share } from '../support/shared.js';
import { recordVersion } from '../support/versions.js';
import { dropWarmUp, WORKLOAD_WARM_UP_MS } from '../support/warm-up.js';
import type { WithBackend } from '../support/with-backend.js';
import { measurePairs, runWorkers } from './cassandra.work.js';

const PROCESSES = 4;
const WORKERS = 25;
const RETRY_MS = [10, 50, 250];
const TIMES = { leaseMs: 10_000, waitMs: 30_000 };
const SERVER_WARM_UP_MS = 16_000;
const SETTINGS = 'one node, SERIAL and QUORUM, prepared statements';

const BARE = 'bare conditional INSERT + DELETE';
const bare: Subject = { module: 'cassandra/row', retryMs: 10 };
const locked: Subject = { module: `cassandra/${NESTJS_LOCKED}`, retryMs: 0 };

/** A node takes long to start, so all cases share one. Each case uses its own keys. */
const withTables: WithBackend = async (work) => {
  const { url } = await share('Cassandra', () => startServer('cassandra'));
  await share('Cassandra tables', async () => {
    await withCassandra(url, async (client) => {
      await client.execute(CREATE_BARE_TABLE);
      await client.execute(lockTableCql(keyspaceOf(url)));
    });
    // Warms up the node's JVM with the statements of both cases.
    const input = { ...TIMES, url, ms: SERVER_WARM_UP_MS / 2, newKeys: true };
    await Promise.all(
      [bare, locked].map((subject) => runInChild('cassandra/cassandra.work', measurePairs, { ...subject, ...input })),
    );
    return { stop: () => Promise.resolve() };
  });
  const local = await withCassandra(url, (client) => client.execute('SELECT release_version FROM system.local'));
  recordVersion('Cassandra', local.first()['release_version']);
  return await work(url);
};

function uncontended(keys: 'one key' | 'always a new key'): Benchmark {
  const measure =
    (subject: Subject): Measure =>
    ({ ms }) =>
      withTables((url) => {
        const input = { ...subject, ...TIMES, url, ms, newKeys: keys !== 'one key' };
        return runInChild('cassandra/cassandra.work', measurePairs, input);
      });
  return {
    name: `Cassandra, one process, ${keys}, uncontended`,
    settings: `${SETTINGS}; statements counted in the driver`,
    better: 'less',
    cases: { [BARE]: measure(bare), [NESTJS_LOCKED]: measure(locked) },
  };
}

const measureContention =
  (subject: Subject): Measure =>
  ({ ms }) =>
    withTables(async (url) => {
      const barrier = new StartBarrier(PROCESSES);
      const input = { ...subject, ...TIMES, url, ms: WORKLOAD_WARM_UP_MS + ms, key: randomUUID(), workers: WORKERS };
      const logs = await Promise.all(
        Array.from({ length: PROCESSES }, () => runInChild('cassandra/cassandra.work', runWorkers, input, barrier)),
      );
      const timedOut = logs.reduce((sum, log) => sum + log.timedOut, 0);
      assertNoViolations('two concurrent holders', countExclusionViolations(logs), subject);
      assertLibraryGuarantee('a token did not increase', countTokenViolations(logs), subject);
      assertLibraryGuarantee('a worker timed out', timedOut, subject);
      return { ...summariseGrants(dropWarmUp(logs), { workers: WORKERS, ms }), 'timed out': timedOut };
    });

const contended: Benchmark = {
  name: `Cassandra, one key, ${PROCESSES} processes × ${WORKERS} workers`,
  settings:
    `empty critical section; ${SETTINGS}; the bare lock polls at the best of ${RETRY_MS.join(', ')} ms; ` +
    'checks mutual exclusion and increasing tokens',
  better: 'more',
  cases: {
    [BARE]: Object.fromEntries(RETRY_MS.map((retryMs) => [`${retryMs} ms`, measureContention({ ...bare, retryMs })])),
    [NESTJS_LOCKED]: measureContention(locked),
    [`${NESTJS_LOCKED}, handover off`]: measureContention({ ...locked, handOver: false }),
    'no lock': measureContention({ module: CONTROL, retryMs: 0 }),
  },
};

export const cassandraBenchmarks: Readonly<Record<string, Benchmark>> = {
  'cassandra-uncontended': uncontended('one key'),
  'cassandra-new-keys': uncontended('always a new key'),
  'cassandra-contended': contended,
  'cassandra-hand-over': withoutBaseline(contended),
};
