import { ZookeeperServer } from '../../test/support/servers/zookeeper-server.js';
import { runInChild } from '../support/child.js';
import type { GrantLog } from '../support/workload.js';
import { countTokenViolations, countExclusionViolations } from '../support/grant-metrics.js';
import { type Subject, assertNoViolations, assertLibraryGuarantee } from '../support/subject.js';
import { StartBarrier } from '../support/start-barrier.js';
import { runWorkers } from './workers.work.js';
import { OTHER_CLIENTS, runOtherClient } from './other-clients.js';

const WAIT_MS = 15_000;
/** Time for the JIT compilers of the Java client and the server to optimise their hot code. */
const WARM_UP_MS = 6_000;

export interface RunOptions {
  readonly processes: number;
  /** The number of workers per process. */
  readonly workers: number;
  readonly ms: number;
  readonly holdMs?: number;
  readonly ownKeys?: boolean;
}

/**
 * Starts a ZooKeeper server, and runs processes whose workers contend for one key or each use their own. Rejects if any
 * process fails.
 */
export async function runProcesses(subject: Subject, size: RunOptions): Promise<readonly GrantLog[]> {
  const { processes, ...rest } = size;
  const server = await ZookeeperServer.start();
  try {
    const barrier = new StartBarrier(processes);
    const input = {
      ...{ ...subject, ownKeys: false, ...rest, url: server.url, key: 'key' },
      ...{ leaseMs: 10_000, waitMs: WAIT_MS, warmUpMs: WARM_UP_MS },
    };
    const runProcess = (): Promise<GrantLog> =>
      isOtherClient(subject.module)
        ? runOtherClient(subject.module, input, barrier)
        : runInChild('zookeeper/workers.work', runWorkers, input, barrier);
    const logs = await Promise.all(Array.from({ length: processes }, runProcess));
    if (!size.ownKeys) {
      assertNoViolations('two concurrent holders', countExclusionViolations(logs), subject);
      assertLibraryGuarantee('a token did not increase', countTokenViolations(logs), subject);
    }
    const sum = (count: (log: GrantLog) => number): number => logs.reduce((total, log) => total + count(log), 0);
    assertLibraryGuarantee(
      'a worker timed out',
      sum(({ timedOut }) => timedOut),
      subject,
    );
    assertLibraryGuarantee(
      'a lease expired before its release',
      sum(({ expired }) => expired),
      subject,
    );
    return logs;
  } finally {
    await server.stop();
  }
}

function isOtherClient(module: string): module is keyof typeof OTHER_CLIENTS {
  return Object.hasOwn(OTHER_CLIENTS, module);
}
