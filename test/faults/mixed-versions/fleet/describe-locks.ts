import { rounds, timeoutForRounds } from '../../../support/rounds.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { contend, type Contention, findStaleToken } from './contention.js';
import { DIRECTIONS, type Fleet } from './fleet.js';
import { type Caller, TICK_MS, type Worker } from './worker.js';

const TIMEOUT_MS = timeoutForRounds(120_000);
const PERMITS = 3;

const WRITER: Caller = { role: 'writer', options: {} };
const READER: Caller = { role: 'reader', options: { mode: 'shared' } };
const PERMIT: Caller = { role: 'permit', options: { permits: PERMITS } };

/** A tick in the past, which is due by any clock. */
const FIRST_TICK = Date.UTC(2020, 0, 1);
const toIsoString = (ms: number): string => new Date(ms).toISOString();

function expectSafeAndFair({ sections, counter, starved }: Contention): void {
  expect({
    lostUpdates: sections.filter(({ role }) => role === 'writer').length - counter,
    overlapWithWriter: sections.find(({ holders }) => holders.length > 1 && holders.includes('writer')),
    staleToken: findStaleToken(sections),
    starved,
  }).toEqual({ lostUpdates: 0, overlapWithWriter: undefined, staleToken: undefined, starved: [] });
}

/** Defines the tests of the lock queue, shared locks, permits and job records. */
export function describeLocks(fleet: Fleet, { hasQueue }: { readonly hasQueue: boolean }): void {
  describe('exclusive locks with the default lease', () => {
    it(
      'lose no update, have increasing tokens, and give every process turns',
      async () => {
        let longestQueue = 0;
        const result = await contend(fleet, 'counter', [WRITER, WRITER], async () => {
          // Fails on ZooKeeper while the key has no node.
          longestQueue = Math.max(longestQueue, await fleet.backend.queueLength('counter').catch(() => 0));
        });
        expectSafeAndFair(result);
        expect({ usedQueue: longestQueue > 0 }).toEqual({ usedQueue: hasQueue });
      },
      TIMEOUT_MS,
    );

    if (hasQueue) {
      it.each(DIRECTIONS)(
        'pass through one queue in arrival order, starting from a %s holder and a %s waiter',
        async (first, second) => {
          const key = `queue-${first}`;
          let holder = fleet.of(first)[0];
          let token = BigInt(await holder.call('acquire', key, {}));
          const waiters = [fleet.of(second)[0], fleet.of(first)[1], fleet.of(second)[1]];
          const grants = new Map<Worker, Promise<readonly [Worker, bigint]>>();
          for (const waiter of waiters) {
            const grant = waiter.call('acquire', key, {}).then((granted) => [waiter, BigInt(granted)] as const);
            // If the test fails before it awaits this grant, the rejection must not affect other tests.
            grant.catch(() => undefined);
            grants.set(waiter, grant);
            await pollUntil(
              `${waiter.name} is queued`,
              async () => (await fleet.backend.queueLength(key)) === grants.size,
            );
          }

          for (const expected of waiters) {
            expect(await holder.call('release', key)).toBe(true);
            const [next, nextToken] = await Promise.race(grants.values());
            grants.delete(next);
            expect(next.name).toBe(expected.name);
            expect(nextToken).toBeGreaterThan(token);
            expect(await fleet.backend.queueLength(key)).toBe(grants.size);
            [holder, token] = [next, nextToken];
          }
          expect(await holder.call('release', key)).toBe(true);
        },
        TIMEOUT_MS,
      );
    }
  });

  describe('shared locks', () => {
    it.each(DIRECTIONS)(
      'let a %s reader admit a %s reader, and block writers until both release',
      async (first, second) => {
        const key = `readers-${first}`;
        const readers = [fleet.of(first)[0], fleet.of(second)[0]];
        for (const reader of readers) await reader.call('acquire', key, { mode: 'shared', wait: 0 });
        for (const reader of readers) {
          for (const version of [first, second])
            expect(await fleet.of(version)[1].call('isAvailable', key, {})).toBe(false);
          expect(await reader.call('release', key)).toBe(true);
        }
        expect(await fleet.of(second)[1].call('isAvailable', key, {})).toBe(true);
      },
    );

    it(
      'never run a reader beside a writer, and give every process turns in both modes',
      async () => expectSafeAndFair(await contend(fleet, 'catalog', [WRITER, READER, READER])),
      TIMEOUT_MS,
    );
  });

  describe('permits', () => {
    it.each(DIRECTIONS)('count a %s holder and a %s holder against the same limit', async (first, second) => {
      const key = `permits-${first}`;
      const holders = [fleet.of(first)[0], fleet.of(second)[0]];
      const options = { permits: 2 };
      for (const holder of holders) await holder.call('acquire', key, { ...options, wait: 0 });
      for (const version of [first, second]) {
        expect(await fleet.of(version)[1].call('isAvailable', key, options)).toBe(false);
      }
      for (const holder of holders) {
        expect(await holder.call('release', key)).toBe(true);
        expect(await fleet.of(second)[1].call('isAvailable', key, options)).toBe(true);
      }
    });

    it(
      'are never exceeded, and give every process turns',
      async () => {
        const { sections, starved } = await contend(fleet, 'supplier', [PERMIT, PERMIT]);
        expect(Math.max(...sections.map(({ holders }) => holders.length))).toBeLessThanOrEqual(PERMITS);
        expect(starved).toEqual([]);
      },
      TIMEOUT_MS,
    );
  });

  describe('once()', () => {
    it.each(DIRECTIONS)('does not repeat the task of a %s process in a %s process', async (first, second) => {
      const key = `done-${first}`;
      const [runner, observer] = [fleet.of(first)[0], fleet.of(second)[0]];
      expect(await runner.call('once', key, {})).toBe(true);
      expect(await observer.call('once', key, {})).toBe(false);
      const { lastRun } = await observer.call('jobStatus', key);
      expect(lastRun?.outcome).toBe('done');
      expect(lastRun).toEqual((await runner.call('jobStatus', key)).lastRun);
    });

    it.each(DIRECTIONS)('repeats the failed task of a %s process in a %s process', async (first, second) => {
      const key = `failed-${first}`;
      await expect(fleet.of(first)[0].call('once', key, { fail: true })).rejects.toThrow('The task failed.');
      expect(await fleet.of(second)[0].call('once', key, {})).toBe(true);
      expect(await fleet.of(first)[0].call('once', key, {})).toBe(false);
    });

    it(
      'runs each task once when all processes call it concurrently',
      async () => {
        for (let i = 0; i < rounds('mixedFleetJobs'); i++) {
          const ran = await Promise.all(fleet.workers.map((worker) => worker.call('once', `task-${i}`, {})));
          expect(ran.filter(Boolean)).toHaveLength(1);
        }
      },
      TIMEOUT_MS,
    );
  });

  describe('scheduled jobs', () => {
    it.each(DIRECTIONS)('continue the record of a %s process in a %s process', async (first, second) => {
      const key = `job-${first}`;
      const [runner, observer] = [fleet.of(first)[0], fleet.of(second)[0]];
      const nextTick = FIRST_TICK + TICK_MS;
      const isRunning = async () => (await observer.call('jobStatus', key)).running?.tick === toIsoString(FIRST_TICK);
      const [ticks] = await Promise.all([
        runner.call('runTick', key, FIRST_TICK, { pause: true }),
        pollUntil(`${observer.name} sees the running tick`, isRunning).then(() => runner.call('resumeTick')),
      ]);
      expect(ticks).toEqual([FIRST_TICK]);

      const { lastRun, running, nextDue } = await observer.call('jobStatus', key);
      // The release does not report the process of a run.
      const { startedAt, endedAt } = (await runner.call('jobStatus', key)).lastRun!;
      expect({ lastRun, running, nextDue }).toEqual({
        lastRun: expect.objectContaining({ startedAt, endedAt, tick: toIsoString(FIRST_TICK), outcome: 'done' }),
        running: undefined,
        nextDue: toIsoString(nextTick),
      });
      expect(await observer.call('runTick', key, FIRST_TICK, {})).toEqual([]);
      expect(await observer.call('runTick', key, nextTick, {})).toEqual([nextTick]);
      expect(await runner.call('runTick', key, nextTick, {})).toEqual([]);
    });

    it(
      'run each tick once when the timers of all processes fire concurrently',
      async () => {
        for (let i = 0; i < rounds('mixedFleetJobs'); i++) {
          const tick = FIRST_TICK + i * TICK_MS;
          const ticks = await Promise.all(fleet.workers.map((worker) => worker.call('runTick', 'settle', tick, {})));
          expect(ticks.flat()).toEqual([tick]);
        }
      },
      TIMEOUT_MS,
    );
  });
}
