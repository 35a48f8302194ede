import { BUSY_KEY, type Fleet, WARM_UP_LOCKS_PER_PROCESS } from '../fleet/fleet.js';
import { Fleets } from '../fleet/fleets.js';
import { getOwnLocks, HANDOVER_OFF, startNodeClient } from '../fleet/node-client.js';
import type { Benchmark, Measure } from '../support/benchmark.js';
import { getChildFolder } from '../support/child.js';
import { countGrantsPerWorker, summariseGrants } from '../support/grant-metrics.js';
import { assertLibraryGuarantee, CONTROL, NESTJS_LOCKED } from '../support/subject.js';
import { withRedis } from './with-redis.js';

const { processes, workers } = BUSY_KEY;
const SET_NX_LOCKS = Object.fromEntries(
  [1, 10, 50].map((retryMs) => [`${String(retryMs)} ms`, { module: 'raw', retryMs }]),
);

export function redisContended(): Benchmark {
  const fleets = new Fleets();
  let url: string;

  const getSetNxFleet = (): Promise<Fleet> =>
    fleets.get('SET NX', {
      startClient: () => startNodeClient(SET_NX_LOCKS, url),
      // All retry intervals run the same code.
      warmUp: (fleet) => fleet.warmUpBusyKey('10 ms'),
    });
  const getOwnFleet = (): Promise<Fleet> =>
    fleets.get(getChildFolder(), {
      startClient: () => startNodeClient(getOwnLocks(NESTJS_LOCKED), url),
      warmUp: async (fleet) => {
        for (const kind of [HANDOVER_OFF, NESTJS_LOCKED]) await fleet.warmUpBusyKey(kind);
      },
    });
  const createCase =
    (getFleet: () => Promise<Fleet>, kind: string): Measure =>
    async ({ ms }) => {
      const logs = await (await getFleet()).measure(kind, BUSY_KEY, ms);
      const starved = countGrantsPerWorker(logs, workers).filter((grants) => grants === 0).length;
      assertLibraryGuarantee('a worker was starved', starved, { module: kind, retryMs: 0 });
      return { ...summariseGrants(logs, { workers, ms }), starved };
    };

  return {
    name: `Redis, one key, ${String(processes)} processes × ${String(workers)} workers`,
    settings:
      'empty critical section; SET NX at the best of 1, 10 and 50 ms; nestjs-locked: 64 turns, 25 ms; ' +
      `warm-up: ${String(WARM_UP_LOCKS_PER_PROCESS)} locks per process; checks mutual exclusion`,
    better: 'more',
    around: (runRounds) =>
      withRedis(async (server) => {
        url = server.url;
        try {
          // Both warm up before the first round, so that its cases are as close in time as those of the others.
          await getSetNxFleet();
          await getOwnFleet();
          await runRounds();
        } finally {
          await fleets.stop();
        }
      }),
    cases: {
      'raw SET NX PX': Object.fromEntries(
        Object.keys(SET_NX_LOCKS).map((kind) => [kind, createCase(getSetNxFleet, kind)]),
      ),
      [NESTJS_LOCKED]: createCase(getOwnFleet, NESTJS_LOCKED),
      [HANDOVER_OFF]: createCase(getOwnFleet, HANDOVER_OFF),
      'no lock': createCase(getSetNxFleet, CONTROL),
    },
  };
}
