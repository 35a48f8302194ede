import { execFile } from 'node:child_process';
import { availableParallelism, cpus } from 'node:os';
import { promisify } from 'node:util';
import type { Redis } from 'ioredis';

const taskset = (...args: string[]): Promise<{ stdout: string }> => promisify(execFile)('taskset', args);

/**
 * If the benchmark is pinned to some cores (`taskset -c 1 npm run bench`), moves the Redis server to the other cores,
 * so that clients and server do not compete for CPU time. Child processes inherit the benchmark's cores.
 */
export async function pinServerToOtherCores(client: Redis): Promise<void> {
  const coreCount = cpus().length;
  if (process.platform !== 'linux' || availableParallelism() === coreCount) return;
  const { stdout } = await taskset('-p', String(process.pid));
  const clientMask = BigInt(`0x${stdout.trim().split(' ').at(-1) ?? ''}`);
  const serverMask = ((1n << BigInt(coreCount)) - 1n) & ~clientMask;
  const [, serverPid = ''] = /^process_id:(\d+)/m.exec(await client.info('server')) ?? [];
  await taskset('-a', '-p', serverMask.toString(16), serverPid);
}
