import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { foreignPrograms } from '../../test/support/lock-clients/client-programs.js';
import type { CrowdLog } from '../support/crowd.js';
import type { StartingLine } from '../support/starting-line.js';
import type { ZookeeperCrowd } from './crowd.work.js';

/** Lock clients in other languages. Each function returns the command that starts the client's process. */
export const FOREIGN = {
  curator: () => foreignPrograms.curator('bench/zookeeper/CuratorCrowd.java'),
  kazoo: () => foreignPrograms.kazoo('bench/zookeeper/kazoo_crowd.py'),
};

/** A grant as the Java and Python programs print it. */
type Grant = readonly [worker: number, asked: number, granted: number, released: number];

export async function foreignCrowd(
  client: keyof typeof FOREIGN,
  { url, key, workers, ownKeys, ms, holdMs = 0, warmUpMs }: ZookeeperCrowd,
  barrier: StartingLine,
): Promise<CrowdLog> {
  const [program = '', ...args] = await FOREIGN[client]();
  const settings = [new URL(url).host, key, workers, ownKeys, ms, holdMs, warmUpMs].map(String);
  const child = spawn(program, [...args, ...settings], { stdio: ['pipe', 'pipe', 'inherit'] });
  const exit = once(child, 'exit');
  const output: string[] = [];
  const lines = createInterface({ input: child.stdout });
  lines.on('line', (text) => {
    if (text !== 'ready') output.push(text);
    else barrier.arrived();
  });
  const startAt = await barrier.startAt;
  child.stdin.end(`${String(startAt)}\n`);
  const [code] = (await exit) as [number | null];
  if (code !== 0 || output[0] === undefined)
    throw new Error(`${client} exited with code ${String(code)} without a valid result.`);
  const grants = JSON.parse(output[0]) as Grant[];
  const column = (at: 0 | 1 | 2 | 3): Float64Array => Float64Array.from(grants, (grant) => grant[at]);
  return {
    ...{ startAt, worker: column(0), asked: column(1), granted: column(2), released: column(3) },
    token: new Float64Array(grants.length).fill(NaN),
    ...{ lost: 0, timedOut: 0, expired: 0 },
  };
}
