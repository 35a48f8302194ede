import { ZookeeperServer } from '../../test/support/servers/zookeeper-server.js';
import { inChild } from '../support/child.js';
import type { CrowdLog } from '../support/crowd.js';
import { backwardTokens, twoInside } from '../support/crowd.figures.js';
import { type Entrant, mustNotHappen, weMustNot } from '../support/entrant.js';
import { StartingLine } from '../support/starting-line.js';
import { crowd } from './crowd.work.js';
import { FOREIGN, foreignCrowd } from './foreign.js';

const WAIT_MS = 15_000;
/** Time for the JIT compilers of the Java client and the server to optimise their hot code. */
const WARM_UP_MS = 6_000;

export interface Crowds {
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
export async function crowds(entrant: Entrant, size: Crowds): Promise<readonly CrowdLog[]> {
  const { processes, ...rest } = size;
  const server = await ZookeeperServer.start();
  try {
    const line = new StartingLine(processes);
    const input = {
      ...{ ...entrant, ownKeys: false, ...rest, url: server.url, key: 'key' },
      ...{ leaseMs: 10_000, waitMs: WAIT_MS, warmUpMs: WARM_UP_MS },
    };
    const runProcess = (): Promise<CrowdLog> =>
      isOtherClient(entrant.module)
        ? foreignCrowd(entrant.module, input, line)
        : inChild('zookeeper/crowd.work', crowd, input, line);
    const logs = await Promise.all(Array.from({ length: processes }, runProcess));
    if (!size.ownKeys) {
      mustNotHappen('two concurrent holders', twoInside(logs), entrant);
      weMustNot('a token did not increase', backwardTokens(logs), entrant);
    }
    const sum = (count: (log: CrowdLog) => number): number => logs.reduce((total, log) => total + count(log), 0);
    weMustNot(
      'a worker timed out',
      sum(({ timedOut }) => timedOut),
      entrant,
    );
    weMustNot(
      'a lease expired before its release',
      sum(({ expired }) => expired),
      entrant,
    );
    return logs;
  } finally {
    await server.stop();
  }
}

function isOtherClient(module: string): module is keyof typeof FOREIGN {
  return Object.hasOwn(FOREIGN, module);
}
