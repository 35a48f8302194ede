// What each of several processes does that add to a counter in a file, which nothing but a lock guards.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

/**
 * Counts until the time of the command line is up; `using(key, work)` does the work under a lock.
 *
 * @returns tokens of its grants, each with the count that it found
 */
export async function countInFile(using) {
  const [, counter, seconds, processes] = process.argv.slice(2);
  const grants = [];
  const add = async (lease) => {
    const count = Number(await readFile(counter, 'utf8'));
    grants.push([count, String(lease.token)]);
    await writeFile(counter, String(count + 1));
  };

  await using('warm', () => undefined);
  await untilAllAreReady(dirname(counter), Number(processes));
  const end = performance.now() + Number(seconds) * 1000;
  const work = async () => {
    while (performance.now() < end) await using('counter', add);
  };
  await Promise.all([work(), work(), work()]);
  return grants;
}

/** The same for who only reads the counter. Returns how often it did, and how often somebody wrote meanwhile. */
export async function readFromFile(using) {
  const [, counter, seconds, processes] = process.argv.slice(2);
  const seen = { reads: 0, torn: 0 };
  const look = async () => {
    const before = await readFile(counter, 'utf8');
    await pause(2);
    if ((await readFile(counter, 'utf8')) !== before) seen.torn++;
    seen.reads++;
  };

  await using('warm', () => undefined);
  await untilAllAreReady(dirname(counter), Number(processes));
  const end = performance.now() + Number(seconds) * 1000;
  const work = async () => {
    while (performance.now() < end) await using('counter', look);
  };
  await Promise.all([work(), work(), work()]);
  return seen;
}

/** On a busy machine the first one would be through before the last one has loaded its modules. */
async function untilAllAreReady(folder, processes) {
  await writeFile(join(folder, `ready-${process.pid}`), '');
  const ready = async () => (await readdir(folder)).filter((name) => name.startsWith('ready-')).length;
  for (const end = performance.now() + 30_000; (await ready()) < processes;) {
    if (performance.now() > end) throw new Error('Not all of the others came.');
    await pause(5);
  }
}
