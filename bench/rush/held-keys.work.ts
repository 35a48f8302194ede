import { setTimeout as sleep } from 'node:timers/promises';
import { isLockError, Locker } from 'nestjs-locked/core';
import { pollUntil } from '../../test/support/timing/poll-until.js';
import type { Metrics } from '../support/benchmark.js';
import { keyName, timeEach } from '../support/pairs.js';
import { median } from '../support/statistics.js';
import { openBackend, type Target } from './open-backend.js';

export interface HeldKeys {
  readonly keys: number;
  readonly mode: 'exclusive' | 'shared';
  /** The requests arrive evenly over this time. */
  readonly rampMs: number;
  readonly holdMs: number;
}

/** Tells the parent that it is ready, requests the keys, and holds each for `holdMs` from its grant. */
export async function holdKeys({ keys, mode, rampMs, holdMs, ...target }: Target & HeldKeys): Promise<Metrics> {
  const locker = new Locker(await openBackend(target));
  const pingMs = await warmUp(locker);
  process.send?.({ ready: true });
  const start = performance.now();
  const counts = { lost: 0, refused: 0, 'held to the end': 0, 'failed releases': 0, 'last grant s': 0 };
  const failures = new Set<string>();
  const noteFailure = (error: unknown): undefined => {
    if (!isLockError(error)) throw error;
    failures.add(error.message.replace(/\[.*/s, ''));
  };
  const hold = async (i: number): Promise<void> => {
    await sleep((rampMs * i) / keys);
    const lease = await locker.acquire(target.prefix + keyName(i), { mode }).catch(noteFailure);
    if (!lease) {
      counts.refused++;
      return;
    }
    counts['last grant s'] = (performance.now() - start) / 1000;
    await sleep(holdMs);
    counts[lease.state === 'lost' ? 'lost' : 'held to the end']++;
    if (!(await lease.release().catch(noteFailure))) counts['failed releases']++;
  };
  await Promise.all(Array.from({ length: keys }, (_, i) => hold(i)));
  await locker.close().catch(noteFailure);
  for (const failure of [...failures].slice(0, 3)) console.error(`  A call failed: ${failure}`);
  return { ...counts, 'ping ms': pingMs };
}

/**
 * Connects, which on Cassandra can outlast the first requests.
 *
 * @returns the time of a ping in ms, which is far above the delay of the proxy if the machine is busy
 */
async function warmUp(locker: Locker): Promise<number> {
  await pollUntil('the backend replies', () => locker.ping().then(() => true), 60_000);
  return median(await timeEach(1_000, () => locker.ping())) / 1000;
}
