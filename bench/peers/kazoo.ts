import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { foreignPrograms } from '../../test/support/lock-clients/client-programs.js';
import type { StartBarrier } from '../support/start-barrier.js';
import type { GrantLog } from '../support/workload.js';
import { parseGrants } from './printed-grants.js';
import type { PeerWorkload } from './workers.work.js';

/** Runs the workers of one Python process. */
export async function runKazoo(
  { url, key, workers, ownKeys, ms, holdMs = 0, warmUpMs }: PeerWorkload,
  barrier: StartBarrier,
): Promise<GrantLog> {
  const [program = '', ...args] = await foreignPrograms.kazoo('bench/peers/kazoo_workers.py');
  const settings = [new URL(url).host, key, workers, ownKeys, ms, holdMs, warmUpMs].map(String);
  const child = spawn(program, [...args, ...settings], { stdio: ['pipe', 'pipe', 'inherit'] });
  const output: string[] = [];
  createInterface({ input: child.stdout }).on('line', (text) => {
    if (text !== 'ready') output.push(text);
    else barrier.arrive();
  });
  void barrier.startAt.then((startAt) => child.stdin.end(`${String(startAt)}\n`));
  const [code] = (await once(child, 'close')) as [number | null];
  if (code !== 0 || output[0] === undefined)
    throw new Error(`kazoo exited with code ${String(code)} without a valid result.`);
  return parseGrants(output[0], await barrier.startAt);
}
