// A run that outlasts `maxHold` merges its end into a job record that the other version may have changed. Both versions
// run in this process, on the memory backend with a fake clock.
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import * as present from '../../../lib/core/index.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { never } from '../../support/core/faulty-backend.js';
import { createSeededRandom } from '../../support/random.js';
import { IS_FULL_RUN, SEED } from '../../support/rounds.js';
import { DIRECTIONS, type Version } from './fleet/fleet.js';
import { useReleaseLoader } from './fleet/load-package.js';

// Both versions notice the other copy of the package in this process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);
// A run that outlasts `maxHold` fails if its tick is repeated.
allowWarnings(/failed after it was resumed/);

const TICK_MS = 1_000;
const MAX_HOLD_MS = 1_500;
const SEEDS = Array.from({ length: IS_FULL_RUN ? 100 : 3 }, (_, i) => SEED + i);
const load = useReleaseLoader();

interface Run {
  readonly version: Version;
  readonly tick: number;
  readonly durationMs: number;
}

let clock: FakeClock;
let backend: MemoryBackend;
let runs: Run[];
/** The errors of the runs that ended within `maxHold`. */
let errors: unknown[];

beforeEach(() => {
  clock = new FakeClock();
  backend = new MemoryBackend(clock);
  [runs, errors] = [[], []];
});

/** Starts a process, whose timer the test fires with `ring()`. */
async function startProcess(version: Version, getDurationMs: () => number) {
  const core = version === 'present' ? present : await load('core');
  expect(core.Locker === present.Locker).toBe(version === 'present');
  const locker = new core.Locker(backend, { clock, heartbeat: false });
  const job = locker.job('job', core.every(TICK_MS), { maxHold: MAX_HOLD_MS });
  const ownRuns: Run[] = [];

  const ring = (): void => {
    const tick = job.schedule.lastDue(clock.wall());
    const ringing = job.ring(() => {
      const durationMs = getDurationMs();
      const run = { version, tick: core.currentTick().getTime(), durationMs };
      runs.push(run);
      ownRuns.push(run);
      return durationMs === Infinity
        ? never()
        : new Promise<void>((resolve) => void clock.setTimer(resolve, durationMs));
    });
    ringing.catch((error: unknown) => {
      // After a pause, the run of this tick can have the callback of an earlier call.
      const durationMs = ownRuns.findLast((run) => run.tick === tick)?.durationMs ?? 0;
      if (durationMs < MAX_HOLD_MS) errors.push(error);
    });
  };
  return { locker, ring, getStatus: () => locker.jobStatus('job') };
}

it.each(DIRECTIONS)('ends the late run of a %s process while a %s process settles its tick', async (first, second) => {
  const late = await startProcess(first, () => 2_500);
  const next = await startProcess(second, () => 1_400);
  await clock.advance(TICK_MS);
  late.ring();
  await clock.advance(TICK_MS);
  next.ring();
  await clock.advance(10 * TICK_MS);

  expect(runs.map(({ version }) => version)).toEqual([first, second]);
  expect(errors).toEqual([]);
  expect(await next.getStatus()).toMatchObject({
    lastRun: { tick: new Date(runs[1]!.tick), outcome: 'done' },
    running: undefined,
  });
});

it.each(DIRECTIONS)(
  'shows the late run of a %s process in a %s process, until one ends in time',
  async (first, second) => {
    const late = await startProcess(first, () => 2_500);
    const next = await startProcess(second, () => 10);
    const getStates = async () => (await next.locker.jobs()).flatMap(({ states }) => states.map(({ code }) => code));

    await clock.advance(TICK_MS);
    late.ring();
    await clock.advance(3 * TICK_MS);
    expect(await getStates()).toEqual(['late']);

    next.ring();
    await clock.advance(100);
    expect(await getStates()).toEqual(['scheduled']);
  },
);

it.each(SEEDS)('keeps its ticks in a fleet whose runs hang or end late, with LOCKED_SEED=%i', async (seed) => {
  const random = createSeededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;
  let isHealthy = false;
  const durations = [10, 700, 1_400, 2_600, 2_600, 5_200, Infinity];
  const versions = ['released', 'present', 'released', 'present'] as const;
  const processes = await Promise.all(
    versions.map((version) => startProcess(version, () => (isHealthy ? 10 : pick(durations)))),
  );

  let lastTick = 0;
  async function runTicks(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const first = Math.floor(random() * processes.length);
      for (const { ring } of [...processes.slice(first), ...processes.slice(0, first)]) ring();
      await clock.advance(TICK_MS);

      const [released, current] = [await processes[0]!.getStatus(), await processes[1]!.getStatus()];
      const { lastRun, running, nextDue } = released;
      expect(current).toMatchObject({ lastRun, running, nextDue });
      expect(Number(current.lastRun?.tick ?? 0)).toBeGreaterThanOrEqual(lastTick);
      lastTick = Number(current.lastRun?.tick ?? 0);
    }
  }

  await runTicks(60);
  isHealthy = true;
  await runTicks(10);
  const [healthyAt, earlierRuns] = [clock.wall(), runs.length];
  await runTicks(20);

  const healthyTicks = Array.from({ length: 20 }, (_, i) => healthyAt + i * TICK_MS);
  expect(runs.slice(earlierRuns).map(({ tick }) => tick)).toEqual(healthyTicks);
  const isRepeated = (run: Run, index: number): boolean => runs.slice(index + 1).some(({ tick }) => tick === run.tick);
  expect(runs.filter((run, index) => run.durationMs < MAX_HOLD_MS && isRepeated(run, index))).toEqual([]);
  expect(new Set(runs.map(({ version }) => version)).size).toBe(2);
  expect(errors).toEqual([]);
});

it.each(SEEDS)('keeps a pause and the facts beside released processes, with LOCKED_SEED=%i', async (seed) => {
  const random = createSeededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;
  const versions = ['released', 'present', 'present'] as const;
  const processes = await Promise.all(versions.map((version) => startProcess(version, () => pick([10, 700, 2_600]))));
  const { getStatus } = processes[1]!;
  const inPauses = new Set<Version>();
  let [isPaused, lastTick, lastSuccess] = [false, 0, 0];

  for (let i = 0; i < 200; i++) {
    if (random() < 0.15) {
      const { locker } = pick(processes);
      isPaused = !isPaused;
      await (isPaused ? locker.pauseJob('job', { reason: 'A migration' }) : locker.resumeJob('job'));
    }

    const earlierRuns = runs.length;
    // The released process is often absent, so that the others get ticks too.
    for (const { ring } of processes.slice(random() < 0.5 ? 1 : 0)) ring();
    await clock.advance(TICK_MS);
    if (isPaused) for (const { version } of runs.slice(earlierRuns)) inPauses.add(version);

    const status = await getStatus();
    expect(status.paused !== undefined).toBe(isPaused);
    expect(Number(status.lastRun?.tick ?? 0)).toBeGreaterThanOrEqual(lastTick);
    expect(Number(status.lastSuccess ?? 0)).toBeGreaterThanOrEqual(lastSuccess);
    [lastTick, lastSuccess] = [Number(status.lastRun?.tick ?? 0), Number(status.lastSuccess ?? 0)];
  }

  expect([...inPauses]).toEqual([]);
  expect(new Set(runs.map(({ version }) => version)).size).toBe(2);
  const isRepeated = (run: Run, index: number): boolean => runs.slice(index + 1).some(({ tick }) => tick === run.tick);
  expect(runs.filter((run, index) => run.durationMs < MAX_HOLD_MS && isRepeated(run, index))).toEqual([]);
  expect(errors).toEqual([]);
});
