import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { foreignPrograms } from '../../test/support/lock-clients/client-programs.js';
import type { GrantLog } from '../support/workload.js';
import type { StartBarrier } from '../support/start-barrier.js';
import type { ZookeeperWorkload } from './workers.work.js';

/** Lock clients in other languages. Each function returns the command that starts the client's process. */
export const OTHER_CLIENTS = {
  curator: () => foreignPrograms.curator('bench/zookeeper/CuratorWorkers.java'),
  kazoo: () => foreignPrograms.kazoo('bench/zookeeper/kazoo_workers.py'),
};

/** A grant as the Java and Python programs print it. */
type Grant = readonly [worker: number, requested: number, granted: number, released: number];

export async function runOtherClient(
  client: keyof typeof OTHER_CLIENTS,
  { url, key, workers, ownKeys, ms, holdMs = 0, warmUpMs }: ZookeeperWorkload,
  barrier: StartBarrier,
): Promise<GrantLog> {
  const [program = '', ...args] = await OTHER_CLIENTS[client]();
  const settings = [new URL(url).host, key, workers, ownKeys, ms, holdMs, warmUpMs].map(String);
  const child = spawn(program, [...args, ...settings], { stdio: ['pipe', 'pipe', 'inherit'] });
  const exit = once(child, 'exit');
  const output: string[] = [];
  const lines = createInterface({ input: child.stdout });
  lines.on('line', (text) => {
    if (text !== 'ready') output.push(text);
    else barrier.arrive();
  });
  const startAt = await barrier.startAt;
  child.stdin.end(`${String(startAt)}\n`);
  const [code] = (await exit) as [number | null];
  if (code !== 0 || output[0] === undefined)
    throw new Error(`${client} exited with code ${String(code)} without a valid result.`);
  const grants = JSON.parse(output[0]) as Grant[];
  const column = (at: 0 | 1 | 2 | 3): Float64Array => Float64Array.from(grants, (grant) => grant[at]);
  return {
    ...{ startAt, worker: column(0), requested: column(1), granted: column(2), released: column(3) },
    token: new Float64Array(grants.length).fill(NaN),
    ...{ lostUpdates: 0, timedOut: 0, expired: 0 },
  };
}
