// The workloads of processes that share a counter in a file. Only a lock protects the file.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

/**
 * Increments the counter for the duration given on the command line. `using(key, work)` must run `work` under a lock.
 *
 * @returns a pair of the count that was read and the fencing token, for each grant
 */
export async function countInFile(using) {
  const [, counter, seconds, processes] = process.argv.slice(2);
  const grants = [];
  const increment = async (lease) => {
    const count = Number(await readFile(counter, 'utf8'));
    grants.push([count, String(lease.token)]);
    await writeFile(counter, String(count + 1));
  };

  await using('warm', () => undefined);
  await untilAllAreReady(dirname(counter), Number(processes));
  const end = performance.now() + Number(seconds) * 1000;
  const work = async () => {
    while (performance.now() < end) await using('counter', increment);
  };
  await Promise.all([work(), work(), work()]);
  return grants;
}

/** Like `countInFile`, but only reads. Returns the number of reads, and how many of them overlapped with a write. */
export async function readFromFile(using) {
  const [, counter, seconds, processes] = process.argv.slice(2);
  const stats = { reads: 0, torn: 0 };
  const readTwice = async () => {
    const before = await readFile(counter, 'utf8');
    await pause(2);
    if ((await readFile(counter, 'utf8')) !== before) stats.torn++;
    stats.reads++;
  };

  await using('warm', () => undefined);
  await untilAllAreReady(dirname(counter), Number(processes));
  const end = performance.now() + Number(seconds) * 1000;
  const work = async () => {
    while (performance.now() < end) await using('counter', readTwice);
  };
  await Promise.all([work(), work(), work()]);
  return stats;
}

/**
 * A start barrier. Without it, on a busy machine, the first process could finish before the last one has loaded its
 * modules.
 */
async function untilAllAreReady(folder, processes) {
  await writeFile(join(folder, `ready-${process.pid}`), '');
  const countReady = async () => (await readdir(folder)).filter((name) => name.startsWith('ready-')).length;
  for (const end = performance.now() + 30_000; (await countReady()) < processes;) {
    if (performance.now() > end) throw new Error('Not all of the other processes started within 30 s.');
    await pause(5);
  }
}
