/* A worker process of the comparison. It runs the same code for every library. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { createSeededRandom } from '../../../support/random.js';
import { toSharedTime } from '../history/recorder.js';
import type { RegisterRequest } from '../workload/register-server.js';
import { LIBRARIES, noLock } from './libraries.js';
import type { Hold } from './library.js';
import type { HarnessReply, WorkerMessage } from './messages.js';
import { CONNECTION, KEY, RETRY_MS, TIMING, UPDATE_MS } from './settings.js';

const [name, url = '', seed] = process.argv.slice(2);
const random = createSeededRandom(Number(seed));

async function ask(message: WorkerMessage): Promise<HarnessReply> {
  process.send!(message);
  const [reply] = (await once(process, 'message')) as [HarnessReply];
  return reply;
}

/** Sends the requests only if the library says that the lock is held. */
async function access(hold: Hold, requests: readonly RegisterRequest[]): Promise<HarnessReply['replies']> {
  const checkedAt = toSharedTime(performance.now());
  return hold.isHeld() ? (await ask({ op: 'access', checkedAt, requests })).replies : undefined;
}

/**
 * Increments the plain counter, and the fenced one if there is a token. A rejection by the fenced counter does not stop
 * the holder, so fencing has no effect on the plain counter.
 *
 * @returns false if the library reported a loss
 */
async function increment(hold: Hold): Promise<boolean> {
  const reads: RegisterRequest[] = [{ key: KEY, register: 'plain' }];
  if (hold.token !== undefined) reads.push({ key: KEY, register: 'fenced', token: hold.token });
  const replies = await access(hold, reads);
  if (!replies) return false;
  await sleep(UPDATE_MS);
  const writes = replies.flatMap((reply, i) => ('value' in reply ? [{ ...reads[i]!, value: reply.value + 1 }] : []));
  return (await access(hold, writes)) !== undefined;
}

async function work(hold: Hold): Promise<void> {
  const { holdMs = 0 } = await ask({ op: 'granted' });
  const until = performance.now() + holdMs;
  let isHeld: boolean;
  do isHeld = await increment(hold);
  while (isHeld && performance.now() < until);
  await ask({ op: 'finished', wasTold: !isHeld });
}

// Faults cause errors in every library. The harness judges only their effect, and the worker carries on as a service
// would. It prints the last error if the worker never gets the lock.
let lastError: unknown;
const onError = (error: unknown): void => void (lastError = error);
process.on('unhandledRejection', onError);
process.on('disconnect', () => process.exit());
let hasWorked = false;
process.on('SIGTERM', () => {
  if (!hasWorked) console.error(`A worker of ${String(name)} never got the lock. Its last error:`, lastError);
  process.exit();
});

const library = [...LIBRARIES, noLock].find((candidate) => candidate.name === name)!;
const withLock = await library.open(new Redis(url, CONNECTION).on('error', onError), TIMING);
for (;;) {
  let pauseMs = RETRY_MS;
  await withLock(KEY, async (hold) => {
    await work(hold);
    hasWorked = true;
    // Longer than the retry delay, so that a library without a queue also lets the other processes in.
    pauseMs = RETRY_MS * (2 + 2 * random());
  }).catch(onError);
  await sleep(pauseMs);
}
