import type { Benchmark } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { untilMonotonic } from '../../support/monotonic.js';
import { StartBarrier } from '../../support/start-barrier.js';
import { pollingCases, nestjsLockedCases, PEER_SETTINGS, type Run } from '../support/cases.js';
import { countCommands, listScriptCommands } from '../support/command-count.js';
import { withRedis } from '../support/with-redis.js';
import { hold, wait } from './waiters.work.js';

const PROCESSES = 4;
const WAITERS = 100;
const RETRY_MS = 50;
/** Time for all waiters to start waiting. */
const SETTLE_MS = 1_000;
/** This benchmark measures for a multiple of `--seconds`, because waiters may send commands only rarely. */
const DURATION_FACTOR = 5;

const measureWaiting: Run = async (subject, { ms }) => {
  return await withRedis(async ({ url, client }) => {
    const scriptCommands = await listScriptCommands(subject.module, url);
    const countedMs = DURATION_FACTOR * ms;
    const busyMs = countedMs + 2 * SETTLE_MS;
    const input = { ...subject, url, busyMs, waiters: WAITERS, leaseMs: 2 * busyMs, waitMs: 2 * busyMs + 60_000 };
    const barrier = new StartBarrier(1 + PROCESSES);
    const sentAfter = async (afterMs: number): Promise<number> => {
      await untilMonotonic((await barrier.startAt) + afterMs);
      return await countCommands(client, scriptCommands);
    };
    const [before, after] = await Promise.all([
      sentAfter(SETTLE_MS),
      sentAfter(SETTLE_MS + countedMs),
      runInChild('redis/contended/waiters.work', hold, input, barrier),
      ...Array.from({ length: PROCESSES }, () => runInChild('redis/contended/waiters.work', wait, input, barrier)),
    ]);
    return { 'commands/s per process': (after - before) / (countedMs / 1000) / PROCESSES };
  });
};

export const redisWaiters: Benchmark = {
  name: `Redis, ${String(PROCESSES)} processes × ${String(WAITERS)} waiters on a key that stays busy`,
  settings: `the cost of waiting; polling libraries at ${String(RETRY_MS)} ms, their cheapest setting; ${PEER_SETTINGS}`,
  cases: { ...pollingCases(RETRY_MS, measureWaiting), ...nestjsLockedCases(measureWaiting) },
};
