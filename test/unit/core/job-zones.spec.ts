// Lockers on one memory backend imitate machines in different zones. `mixed-versions/job-zones.spec.ts` has real processes.
import { jest } from '@jest/globals';
import { currentTick, type JobWork } from '../../../lib/core/index.js';
import { parseCronExpression } from '../../../lib/nest/schedule/cron.expression.js';
import { createFieldSchedule } from '../../../lib/nest/schedule/cron.schedule.js';
import { parseZone } from '../../../lib/nest/schedule/time-zone.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { never } from '../../support/core/faulty-backend.js';
import { watch } from '../../support/core/fixture.js';
import { Fleet } from './operations/fleet.js';

allowWarnings(/has no `timeZone`/);

const KEY = 'report';
const DAILY = '0 3 * * *';
const CATCH_UP_MS = 5 * 60_000;
const [BERLIN, LONDON, TOKYO] = ['Europe/Berlin', 'Europe/London', 'Asia/Tokyo'];
const [LOS_ANGELES, PHOENIX] = ['America/Los_Angeles', 'America/Phoenix'];

let fleet: Fleet;
/** The tick of each run, such as `01-14T02:00`. Like all times in this file, it is in UTC and in 2030. */
let runs: string[];

beforeEach(() => {
  fleet = new Fleet();
  runs = [];
});

const parseTime = (time: string) => Date.parse(`2030-${time}Z`);
const record = () => void runs.push(currentTick().toISOString().slice(5, 16));
const setTime = (time: string) => fleet.clock.jumpWall(parseTime(time) - fleet.clock.wall());
const getStatus = () => fleet.start('operator').locks.jobStatus(KEY);

function createMachineSchedule(timeZone: string, expression: string) {
  const offsetAt = parseZone({ timeZone });
  const spy = jest.spyOn(Intl.DateTimeFormat.prototype, 'resolvedOptions').mockReturnValue({ timeZone } as never);

  try {
    return createFieldSchedule(expression, parseCronExpression(expression), offsetAt, true);
  } finally {
    spy.mockRestore();
  }
}

async function startMachine(zone: string, expression = DAILY) {
  const process = fleet.start(zone);
  const job = process.locks.job(KEY, createMachineSchedule(zone, expression));
  await fleet.finish(job.catchUp(CATCH_UP_MS, record));
  return { process, job, stop: () => fleet.finish(process.locks.close()) };
}

type Machine = Awaited<ReturnType<typeof startMachine>>;

/** Fires the timers of the machines up to the given time. */
async function runUntil(time: string, machines: Machine[], work: JobWork = record): Promise<void> {
  for (;;) {
    const ticks = machines.map(({ job }) => job.schedule.nextDue(fleet.clock.wall())!);
    const next = Math.min(...ticks);
    if (next > parseTime(time)) break;

    fleet.clock.jumpWall(next - fleet.clock.wall());
    const due = machines.filter((_, index) => ticks[index] === next);
    await fleet.finish(Promise.all(due.map(({ job }) => job.ring(work))));
  }

  setTime(time);
}

describe('live machines in two zones run each local time once, in the zone that reaches it first', () => {
  it.each<[string, string, string, string, string[]]>([
    [DAILY, 'UTC', TOKYO, '01-14T12:00', ['01-14T18:00', '01-15T18:00', '01-16T18:00']],
    [DAILY, 'UTC', TOKYO, '01-14T00:00', ['01-14T03:00', '01-14T18:00', '01-15T18:00', '01-16T18:00']],
    // Daylight saving time begins and ends.
    [DAILY, 'UTC', BERLIN, '03-29T12:00', ['03-30T02:00', '03-31T01:00', '04-01T01:00']],
    [DAILY, 'UTC', BERLIN, '10-25T12:00', ['10-26T01:00', '10-27T02:00', '10-28T02:00']],
    // The zones agree in only one season.
    [DAILY, 'UTC', LONDON, '03-29T12:00', ['03-30T03:00', '03-31T02:00', '04-01T02:00']],
    [DAILY, PHOENIX, LOS_ANGELES, '11-01T12:00', ['11-02T10:00', '11-03T10:00', '11-04T10:00']],
    // Berlin's clocks skip or repeat the time of the job.
    ['30 2 * * *', 'UTC', BERLIN, '03-29T12:00', ['03-30T01:30', '03-31T01:00', '04-01T00:30']],
    ['30 2 * * *', TOKYO, BERLIN, '03-29T12:00', ['03-29T17:30', '03-30T17:30', '03-31T17:30']],
    ['30 2 * * *', 'UTC', BERLIN, '10-25T12:00', ['10-26T00:30', '10-27T00:30', '10-28T01:30']],
    ['30 2 * * *', TOKYO, BERLIN, '10-25T12:00', ['10-25T17:30', '10-26T17:30', '10-27T17:30']],
    // 03:00 in UTC is 04:00 in Berlin.
    ['0 3,4 14 * *', 'UTC', BERLIN, '01-13T12:00', ['01-14T02:00', '01-14T03:00']],
  ])('%s in %s and %s, for three days from %s', async (expression, one, other, from, expected) => {
    const until = new Date(parseTime(from) + 72 * 3_600_000).toISOString().slice(5, 16);

    for (const [first, second] of [[one, other] as const, [other, one] as const]) {
      [fleet, runs] = [new Fleet(), []];
      setTime(from);
      const machines = [await startMachine(first, expression), await startMachine(second, expression)];
      await runUntil(until, machines);

      expect(runs).toEqual(expected);
      expect((await getStatus()).overdueMs).toBe(0);
      expect(machines.flatMap(({ process }) => process.logs)).toEqual([]);
    }
  });

  it('also after a forced run in the zone that is behind', async () => {
    setTime('01-13T12:00');
    const machines = [await startMachine(TOKYO), await startMachine(LOS_ANGELES)];
    await runUntil('01-13T20:00', machines);
    await fleet.finish(machines[1]!.job.runNow(() => undefined));
    await runUntil('01-14T20:00', machines);

    expect(runs).toEqual(['01-13T18:00', '01-14T18:00']);
  });
});

describe('a service that moves to another zone', () => {
  async function move(from: string, to: string, time: string, expression = DAILY): Promise<Machine> {
    setTime('01-13T00:00');
    const old = await startMachine(from, expression);
    await runUntil(time, [old]);
    await old.stop();
    return await startMachine(to, expression);
  }

  it.each<[string, string, string, string, string[]]>([
    ['UTC', BERLIN, '01-13T12:00', DAILY, ['01-13T03:00', '01-14T02:00']],
    [BERLIN, 'UTC', '01-13T02:30', DAILY, ['01-13T02:00', '01-14T03:00']],
    // The time has just passed in the new zone, so the catch-up applies.
    [BERLIN, 'UTC', '01-13T03:01', DAILY, ['01-13T02:00', '01-14T03:00']],
    ['UTC', BERLIN, '01-14T02:01', DAILY, ['01-13T03:00', '01-14T02:00']],
    // The time has long passed in the new zone, but the old zone has not reached it.
    ['UTC', TOKYO, '01-14T01:00', DAILY, ['01-13T03:00', '01-13T18:00']],
    [TOKYO, 'UTC', '01-14T05:00', DAILY, ['01-13T18:00']],
    // In Tokyo, the last run was on the same day.
    ['UTC', TOKYO, '01-14T11:01', '0 20 * * *', ['01-13T20:00', '01-14T11:00']],
    [BERLIN, 'UTC', '01-13T02:30', '0 3,4 13 * *', ['01-13T02:00', '01-13T04:00']],
  ])('from %s to %s at %s neither repeats nor loses a run of %s', async (from, to, time, expression, expected) => {
    const moved = await move(from, to, time, expression);
    await runUntil('01-14T12:00', [moved]);

    expect(runs).toEqual(expected);
    expect(moved.process.logs).toEqual([]);
  });

  it('is not overdue after it has skipped a local time', async () => {
    await runUntil('01-13T12:00', [await move(BERLIN, 'UTC', '01-13T02:30')]);

    expect(await getStatus()).toMatchObject({ overdueMs: 0, nextDue: new Date(parseTime('01-14T03:00')) });
  });

  it('logs a time that both zones have passed while no machine was running', async () => {
    await (await move('UTC', 'UTC', '01-13T12:00')).stop();
    setTime('01-14T04:00');
    const moved = await startMachine(TOKYO);

    expect(runs).toEqual(['01-13T03:00']);
    expect(moved.process.logs).toEqual([expect.stringContaining('2030-01-13T18:00')]);
  });

  it('runs its next tick after a pause that was ended with `skip`', async () => {
    const moved = await move(TOKYO, 'UTC', '01-14T12:00');
    await moved.process.locks.pauseJob(KEY, { reason: 'The move' });
    await runUntil('01-16T00:00', [moved]);
    await moved.process.locks.resumeJob(KEY, { skip: true });
    await runUntil('01-16T12:00', [moved]);

    expect(runs).toEqual(['01-13T18:00', '01-16T03:00']);
  });
});

// The tick names the fence that lets its transaction commit only once.
describe('a run whose machine has died is taken over in another zone, with its own tick', () => {
  beforeEach(async () => {
    setTime('01-13T12:00');
    const { job, process } = await startMachine(BERLIN);
    setTime('01-14T02:00');
    watch(job.ring(never));
    await fleet.clock.advance(100);
    process.disconnect();
  });

  it('by a machine that starts', async () => {
    await runUntil('01-15T12:00', [await startMachine('UTC')]);

    expect(runs).toEqual(['01-14T02:00', '01-15T03:00']);
  });

  async function joinWithoutCatchUp(): Promise<Machine> {
    const process = fleet.start('UTC');
    const job = process.locks.job(KEY, createMachineSchedule('UTC', DAILY));
    return { process, job, stop: () => process.locks.close() };
  }

  it('by a machine that reaches the same local time', async () => {
    await runUntil('01-15T12:00', [await joinWithoutCatchUp()]);

    expect(runs).toEqual(['01-14T02:00', '01-15T03:00']);
  });

  it('and its error reaches the caller', async () => {
    const failing = () => Promise.reject(new Error('The bank is down'));

    await expect(runUntil('01-14T12:00', [await joinWithoutCatchUp()], failing)).rejects.toThrow('The bank is down');
  });
});
