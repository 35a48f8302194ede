import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import { runInChild } from '../../support/child.js';
import type { GrantLog } from '../../support/workload.js';
import { countTokenViolations, countExclusionViolations } from '../../support/grant-metrics.js';
import { type Subject, assertNoViolations, assertLibraryGuarantee } from '../../support/subject.js';
import { StartBarrier } from '../../support/start-barrier.js';
import { runWorkers } from './workers.work.js';
import { countDeadlocks } from './deadlock-count.js';
import { withSqlServer } from './with-sql-server.js';

export const WAIT_MS = 15_000;

export interface RunOptions {
  readonly processes: number;
  /** The number of workers per process. */
  readonly workers: number;
  readonly ms: number;
  readonly holdMs?: number;
}

export interface RunResult {
  readonly logs: readonly GrantLog[];
  readonly statementsPerGrant: number;
  readonly timedOut: number;
  readonly expired: number;
  readonly deadlocks: number;
}

/** Starts a database server, and runs processes whose workers all contend for one key. Rejects if any process fails. */
export async function runProcesses(engine: SqlEngine, subject: Subject, size: RunOptions): Promise<RunResult> {
  const { processes, ...rest } = size;
  return await withSqlServer(engine, async (url) => {
    const barrier = new StartBarrier(processes);
    const input = { ...subject, ...rest, url, key: 'key', leaseMs: 10_000, waitMs: WAIT_MS };
    const results = await Promise.all(
      Array.from({ length: processes }, () => runInChild('sql/support/workers.work', runWorkers, input, barrier)),
    );
    const logs = results.map(({ log }) => log);
    const grants = logs.reduce((sum, { granted }) => sum + granted.length, 0);
    const statements = results.reduce((sum, result) => sum + result.statements, 0);
    const timedOut = logs.reduce((sum, log) => sum + log.timedOut, 0);
    const expired = logs.reduce((sum, log) => sum + log.expired, 0);
    const deadlocks = await countDeadlocks(url);
    assertNoViolations('two concurrent holders', countExclusionViolations(logs), subject);
    assertLibraryGuarantee('a token did not increase', countTokenViolations(logs), subject);
    assertLibraryGuarantee('a worker timed out', timedOut, subject);
    assertLibraryGuarantee('a lease expired before its release', expired, subject);
    assertLibraryGuarantee('a deadlock', deadlocks, subject);
    return { logs, statementsPerGrant: statements / grants, timedOut, expired, deadlocks };
  });
}
