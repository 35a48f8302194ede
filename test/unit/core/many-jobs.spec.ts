import { getEventListeners } from 'node:events';
import { jest } from '@jest/globals';
import { every, type Job } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { fails, type Fault, pause } from '../../support/core/faulty-backend.js';
import { Fixture, gate, watch } from '../../support/core/fixture.js';

const HOUR = 3_600_000;
const hourly = every(HOUR);
/** The limit of a backend that does not set its own. */
const LIMIT = 32;
const JOBS = 4 * LIMIT;
/** The jobs together take several times the operation timeout. */
const REPLY_MS = 1_000;

describe('many jobs with the same tick', () => {
  let fixture: Fixture;
  let jobs: Job[];
  let runs: string[];
  let requests: { inFlight: number; peak: number };

  const isOfJobs = (key: string): boolean => /tenant \d+$/.test(key);
  const delayJobs: Fault = async (apply, clock, { key }) => {
    if (!isOfJobs(key)) return await apply();
    requests.peak = Math.max(requests.peak, ++requests.inFlight);
    await pause(clock, REPLY_MS);
    requests.inFlight--;
    return await apply();
  };

  beforeEach(() => {
    fixture = new Fixture({ heartbeat: false });
    jobs = Array.from({ length: JOBS }, (_, i) => fixture.locker.job(`tenant ${String(i)}`, hourly));
    runs = [];
    requests = { inFlight: 0, peak: 0 };
    Object.assign(fixture.backend.always, { readMark: delayJobs, replaceMark: delayJobs });
  });

  const ringAll = () => watch(Promise.all(jobs.map((job) => job.ring(() => runs.push(job.key)))));
  const advanceToTick = () => fixture.clock.advance(HOUR - (fixture.clock.wall() % HOUR));
  const finish = () => fixture.clock.advance(60 * REPLY_MS);

  function expectEachRanOnce(): void {
    expect(runs.toSorted()).toEqual(jobs.map(({ key }) => key).toSorted());
  }

  test('create their records a few at a time', async () => {
    const started = watch(Promise.all(jobs.map((job) => job.catchUp(0, () => runs.push(job.key)))));
    await finish();
    expect([started.state, requests.peak, runs]).toEqual(['done', LIMIT, []]);
  });

  test('start a few at a time, and each runs once', async () => {
    fixture.backend.always.replaceMark = (apply) => apply();
    const rung = ringAll();
    let peakHeld = 0;
    for (let i = 0; i < 20; i++) {
      await fixture.clock.advance(REPLY_MS);
      peakHeld = Math.max(peakHeld, fixture.locker.counts().held);
    }
    expect([rung.state, requests.peak]).toEqual(['done', LIMIT]);
    expect(peakHeld).toBeLessThanOrEqual(2 * LIMIT);
    expectEachRanOnce();
  });

  test('record their ends a few at a time', async () => {
    const end = gate();
    const rung = watch(Promise.all(jobs.map((job) => job.ring(() => end.opened))));
    await finish();
    requests.peak = 0;
    end.open();
    await finish();
    expect([rung.state, requests.peak]).toEqual(['done', LIMIT]);
  });

  describe('that finish at a shutdown', () => {
    afterEach(() => jest.restoreAllMocks());

    async function finishAndClose(drain: number, order: 'before' | 'after', endWrite = delayJobs) {
      const emitWarning = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
      const end = gate();
      for (const job of jobs) void job.ring(() => end.opened);
      await finish();
      requests.peak = 0;
      fixture.backend.always.replaceMark = endWrite;
      if (order === 'before') end.open();
      await fixture.settle();
      const closed = watch(fixture.locker.close({ drain }));
      end.open();
      await finish();
      expect(closed.state).toBe('done');
      return emitWarning.mock.calls.map(([warning]) => warning);
    }

    test.each(['before', 'after'] as const)(
      'record all ends at once, if they finish just %s it starts',
      async (order) => {
        expect(await finishAndClose(1.5 * REPLY_MS, order)).toEqual([]);
        expect(requests.peak).toBe(JOBS);
      },
    );

    test('do not warn if their ends are recorded just after the drain', async () => {
      expect(await finishAndClose(REPLY_MS / 2, 'after')).toEqual([]);
    });

    test('warn once if their ends cannot be recorded in time', async () => {
      const warnings = await finishAndClose(REPLY_MS, 'after', fails(new Error('down')));
      expect(warnings).toMatchObject([{ id: 'job-end-unrecorded' }]);
    });
  });

  test('follow a new schedule a few at a time', async () => {
    const syncAll = () => watch(Promise.all(jobs.map((job) => job.syncSchedule())));
    syncAll();
    await finish();
    jobs = jobs.map((_, i) => fixture.locker.job(`tenant ${String(i)}`, every(7 * HOUR + 1)));
    requests.peak = 0;
    const synced = syncAll();
    await finish();
    expect([synced.state, requests.peak]).toEqual(['done', LIMIT]);
  });

  test('delay neither once(), runNow() and jobStatus(), nor the end of a run', async () => {
    const { locker } = fixture;
    const end = gate();
    const running = locker.job('running', hourly).ring(() => end.opened);
    await fixture.settle();
    ringAll();
    await fixture.settle();
    end.open();
    const calls = [
      running,
      locker.once('seed', () => undefined),
      locker.job('forced', hourly).runNow(() => undefined),
      locker.jobStatus('running'),
    ].map((call) => watch<unknown>(call));
    await fixture.settle();
    expect(calls.map(({ state }) => state)).toEqual(['done', 'done', 'done', 'done']);
    expect(requests.inFlight).toBe(LIMIT);
  });

  test('catch up a tick that was recent enough before they had to wait', async () => {
    for (const job of jobs) void job.syncSchedule();
    await finish();
    await advanceToTick();
    await fixture.clock.advance(10_000);
    for (const job of jobs) void job.catchUp(10_000 + REPLY_MS, () => runs.push(job.key));
    await finish();
    expectEachRanOnce();
  });

  test('stop waiting when they are stopped, and give their places to the others', async () => {
    const rings = jobs.map((job) => watch(job.ring(() => runs.push(job.key))));
    const stopped = jobs.splice(LIMIT, LIMIT);
    for (const job of stopped) job.stop();
    await fixture.settle();
    expect(rings.filter(({ state }) => state === 'done')).toHaveLength(stopped.length);
    const listeners = getEventListeners(jobs[0]!.signal, 'abort').length;
    await finish();
    expectEachRanOnce();
    expect(getEventListeners(jobs.at(-1)!.signal, 'abort')).toHaveLength(listeners);
  });

  test('still run once each after failed requests', async () => {
    allowWarnings(/cannot use its lock backend/);
    await fixture.settle();
    fixture.backend.next.readMark = Array.from({ length: 2 * LIMIT }, () => fails(new Error('down')));
    const rung = ringAll();
    await finish();
    expect(rung.state).toBe('done');
    expectEachRanOnce();
  });
});
