import { runInChild } from '../../support/child.js';
import type { GrantLog } from '../../support/workload.js';
import { getMaxHolders, countExclusionViolations } from '../../support/grant-metrics.js';
import { type Subject, assertNoViolations, assertLibraryGuarantee } from '../../support/subject.js';
import { StartBarrier } from '../../support/start-barrier.js';
import { runWorkers } from './workers.work.js';
import { countCommands, listScriptCommands } from './command-count.js';
import { withRedis } from './with-redis.js';

export const WAIT_MS = 15_000;

export interface RunOptions {
  /** The number of workers in each process. */
  readonly processes: readonly number[];
  readonly ms: number;
  readonly holdMs?: number;
  /** The maximum number of concurrent holders. Default: an exclusive lock. */
  readonly permits?: number;
}

export interface RunResult {
  readonly logs: readonly GrantLog[];
  /** The commands that all processes sent to the server, divided by the number of grants. */
  readonly commandsPerGrant: number;
  readonly timedOut: number;
  readonly expired: number;
}

/** Starts a Redis server, and runs processes whose workers all contend for one key. */
export async function runProcesses(subject: Subject, { processes, ...rest }: RunOptions): Promise<RunResult> {
  return await withRedis(async ({ url, client }) => {
    const scriptCommands = await listScriptCommands(subject.module, url);
    const barrier = new StartBarrier(processes.length);
    const input = { ...subject, ...rest, url, key: 'key', leaseMs: 10_000, waitMs: WAIT_MS };
    const [before, logs] = await Promise.all([
      barrier.startAt.then(() => countCommands(client, scriptCommands)),
      Promise.all(
        processes.map((workers) =>
          runInChild('redis/support/workers.work', runWorkers, { ...input, workers }, barrier),
        ),
      ),
    ]);
    const sent = (await countCommands(client, scriptCommands)) - before;
    const grants = logs.reduce((sum, { granted }) => sum + granted.length, 0);
    const timedOut = logs.reduce((sum, log) => sum + log.timedOut, 0);
    const expired = logs.reduce((sum, log) => sum + log.expired, 0);
    const { permits } = rest;
    const tooMany = permits === undefined ? countExclusionViolations(logs) : Math.max(0, getMaxHolders(logs) - permits);
    assertNoViolations('too many concurrent holders', tooMany, subject);
    assertLibraryGuarantee('a worker timed out', timedOut, subject);
    assertLibraryGuarantee('a lease expired before its release', expired, subject);
    return { logs, commandsPerGrant: sent / grants, timedOut, expired };
  });
}
