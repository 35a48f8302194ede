// Two processes of release 3d77914 and two of the present package share one backend, as in a rolling deployment.
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from '../../../scripts/support/build.mjs';
import {
  type DedicatedBackend,
  DEDICATED_BACKEND_NAMES,
  DEDICATED_BACKENDS,
} from '../../integration/security/dedicated-backends.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';
import { stopAll } from '../../support/servers/start-together.js';
import { contend, type Contention, findStaleToken } from './fleet/contention.js';
import { type Caller, TICK_MS, Worker, WORKER_SCRIPT } from './fleet/worker.js';
import { Project } from '../../package/released/project.js';
import { getTarballPath } from '../../package/released/releases.js';

const TIMEOUT_MS = timeoutForRounds(120_000);
const PERMITS = 3;

const WRITER: Caller = { role: 'writer', options: {} };
const READER: Caller = { role: 'reader', options: { mode: 'shared' } };
const PERMIT: Caller = { role: 'permit', options: { permits: PERMITS } };

type Version = 'released' | 'present';

const DIRECTIONS: readonly (readonly [Version, Version])[] = [
  ['released', 'present'],
  ['present', 'released'],
];

/** A tick in the past, which is due by any clock. */
const FIRST_TICK = Date.UTC(2020, 0, 1);
const toIsoString = (ms: number): string => new Date(ms).toISOString();

let released: Project;

beforeAll(async () => {
  await build();
  released = await Project.fromTarball(getTarballPath('3d77914'));
  await released.copy(WORKER_SCRIPT);
  await released.copy('test/support/processes/open-backend.mjs');
}, 300_000);
afterAll(() => released.remove());

function expectSafeAndFair({ sections, counter, starved }: Contention): void {
  expect({
    lostUpdates: sections.filter(({ role }) => role === 'writer').length - counter,
    overlapWithWriter: sections.find(({ holders }) => holders.length > 1 && holders.includes('writer')),
    staleToken: findStaleToken(sections),
    starved,
  }).toEqual({ lostUpdates: 0, overlapWithWriter: undefined, staleToken: undefined, starved: [] });
}

describe.each(DEDICATED_BACKEND_NAMES)('a mixed fleet with release 3d77914 on %s', (backend) => {
  const hasQueue = backend !== 'sqlite';
  let fixture: DedicatedBackend;
  let fleet: Record<Version, readonly [Worker, Worker]>;
  let workers: Worker[] = [];

  beforeAll(async () => {
    fixture = await DEDICATED_BACKENDS[backend]();
    // ZooKeeper's equivalent of the default lease is the default session.
    const url = fixture.url.replace(/\?session=\w+$/, '');
    const startPair = (version: Version, folder: string): [Worker, Worker] => [
      new Worker(`${version}-1`, join(folder, WORKER_SCRIPT), url),
      new Worker(`${version}-2`, join(folder, WORKER_SCRIPT), url),
    ];
    fleet = { released: startPair('released', released.folder), present: startPair('present', '.') };
    workers = [...fleet.released, ...fleet.present];

    const modules = await Promise.all(workers.map((worker) => worker.call('start')));
    const releasedPackage = join(released.folder, 'node_modules/nestjs-locked');
    const packages = [releasedPackage, releasedPackage, '.', '.'];
    expect(modules).toEqual(packages.map((folder) => pathToFileURL(resolve(folder, 'dist/lib/core/index.js')).href));

    // On SQLite, each process prepares the table of job records on first use. A 3d77914 process that finds the file
    // busy at that moment never recovers, so the processes do it one at a time.
    for (const worker of workers) await worker.call('jobStatus', 'unused');
  }, 120_000);
  afterAll(async () => {
    await stopAll(workers);
    await fixture.stop();
  });

  describe('exclusive locks with the default lease', () => {
    it(
      'lose no update, have increasing tokens, and give every process turns',
      async () => {
        let longestQueue = 0;
        const result = await contend(workers, 'counter', [WRITER, WRITER], async () => {
          // Fails on ZooKeeper while the key has no node.
          longestQueue = Math.max(longestQueue, await fixture.queueLength('counter').catch(() => 0));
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
          let holder = fleet[first][0];
          let token = BigInt(await holder.call('acquire', key, {}));
          const waiters = [fleet[second][0], fleet[first][1], fleet[second][1]];
          const grants = new Map<Worker, Promise<readonly [Worker, bigint]>>();
          for (const waiter of waiters) {
            const grant = waiter.call('acquire', key, {}).then((granted) => [waiter, BigInt(granted)] as const);
            // If the test fails before it awaits this grant, the rejection must not affect other tests.
            grant.catch(() => undefined);
            grants.set(waiter, grant);
            await pollUntil(`${waiter.name} is queued`, async () => (await fixture.queueLength(key)) === grants.size);
          }

          for (const expected of waiters) {
            expect(await holder.call('release', key)).toBe(true);
            const [next, nextToken] = await Promise.race(grants.values());
            grants.delete(next);
            expect(next.name).toBe(expected.name);
            expect(nextToken).toBeGreaterThan(token);
            expect(await fixture.queueLength(key)).toBe(grants.size);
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
        const readers = [fleet[first][0], fleet[second][0]];
        for (const reader of readers) await reader.call('acquire', key, { mode: 'shared', wait: 0 });
        for (const reader of readers) {
          for (const version of [first, second])
            expect(await fleet[version][1].call('isAvailable', key, {})).toBe(false);
          expect(await reader.call('release', key)).toBe(true);
        }
        expect(await fleet[second][1].call('isAvailable', key, {})).toBe(true);
      },
    );

    it(
      'never run a reader beside a writer, and give every process turns in both modes',
      async () => expectSafeAndFair(await contend(workers, 'catalog', [WRITER, READER, READER])),
      TIMEOUT_MS,
    );
  });

  describe('permits', () => {
    it.each(DIRECTIONS)('count a %s holder and a %s holder against the same limit', async (first, second) => {
      const key = `permits-${first}`;
      const holders = [fleet[first][0], fleet[second][0]];
      const options = { permits: 2 };
      for (const holder of holders) await holder.call('acquire', key, { ...options, wait: 0 });
      for (const version of [first, second]) {
        expect(await fleet[version][1].call('isAvailable', key, options)).toBe(false);
      }
      for (const holder of holders) {
        expect(await holder.call('release', key)).toBe(true);
        expect(await fleet[second][1].call('isAvailable', key, options)).toBe(true);
      }
    });

    it(
      'are never exceeded, and give every process turns',
      async () => {
        const { sections, starved } = await contend(workers, 'supplier', [PERMIT, PERMIT]);
        expect(Math.max(...sections.map(({ holders }) => holders.length))).toBeLessThanOrEqual(PERMITS);
        expect(starved).toEqual([]);
      },
      TIMEOUT_MS,
    );
  });

  describe('once()', () => {
    it.each(DIRECTIONS)('does not repeat the task of a %s process in a %s process', async (first, second) => {
      const key = `done-${first}`;
      const [runner, observer] = [fleet[first][0], fleet[second][0]];
      expect(await runner.call('once', key, {})).toBe(true);
      expect(await observer.call('once', key, {})).toBe(false);
      const { lastRun } = await observer.call('jobStatus', key);
      expect(lastRun?.outcome).toBe('done');
      expect(lastRun).toEqual((await runner.call('jobStatus', key)).lastRun);
    });

    it.each(DIRECTIONS)('repeats the failed task of a %s process in a %s process', async (first, second) => {
      const key = `failed-${first}`;
      await expect(fleet[first][0].call('once', key, { fail: true })).rejects.toThrow('The task failed.');
      expect(await fleet[second][0].call('once', key, {})).toBe(true);
      expect(await fleet[first][0].call('once', key, {})).toBe(false);
    });

    it(
      'runs each task once when all processes call it concurrently',
      async () => {
        for (let i = 0; i < rounds('mixedFleetJobs'); i++) {
          const ran = await Promise.all(workers.map((worker) => worker.call('once', `task-${i}`, {})));
          expect(ran.filter(Boolean)).toHaveLength(1);
        }
      },
      TIMEOUT_MS,
    );
  });

  describe('scheduled jobs', () => {
    it.each(DIRECTIONS)('continue the record of a %s process in a %s process', async (first, second) => {
      const key = `job-${first}`;
      const [runner, observer] = [fleet[first][0], fleet[second][0]];
      const nextTick = FIRST_TICK + TICK_MS;
      const isRunning = async () => (await observer.call('jobStatus', key)).running?.tick === toIsoString(FIRST_TICK);
      const [ticks] = await Promise.all([
        runner.call('runTick', key, FIRST_TICK, { pause: true }),
        pollUntil(`${observer.name} sees the running tick`, isRunning).then(() => runner.call('resumeTick')),
      ]);
      expect(ticks).toEqual([FIRST_TICK]);

      const { lastRun, running, nextDue } = await observer.call('jobStatus', key);
      expect({ lastRun, running, nextDue }).toEqual({
        lastRun: { ...(await runner.call('jobStatus', key)).lastRun, tick: toIsoString(FIRST_TICK), outcome: 'done' },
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
          const ticks = await Promise.all(workers.map((worker) => worker.call('runTick', 'settle', tick, {})));
          expect(ticks.flat()).toEqual([tick]);
        }
      },
      TIMEOUT_MS,
    );
  });
});
