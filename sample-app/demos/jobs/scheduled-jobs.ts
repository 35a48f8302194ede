import { setTimeout } from 'node:timers/promises';
import { ReportsModule } from '../../app/reports/reports.module.js';
import { ReportsService } from '../../app/reports/reports.service.js';
import { PERIOD_MS } from '../baselines/tick-by-clock.js';
import { openOffice } from '../harness/office.js';
import { Accidents } from './accidents.js';
import { Course } from './course.js';
import { Fleet } from './fleet.js';
import type { JobsOptions } from './options.js';
import { type Results, resultOf } from './result.js';
import { say } from '../harness/say.js';

/** The first tick that counts is at least so far away: the clock of one instance is ahead. */
const HEADSTART_MS = 1_000;
/** On a busy machine it takes longer than a period until the last tick has been taken over. */
const PATIENCE_MS = 30_000;
const LOOK_EVERY_MS = 100;

export async function scheduledJobs(options: JobsOptions): Promise<Results> {
  const office = await openOffice(ReportsModule);
  try {
    const reports = office.get(ReportsService);
    const course = await runInstances(options.ticks, reports);
    const { ticks } = course;
    return {
      unlocked: resultOf(ticks, await reports.runs('unlocked')),
      lockRunDelete: resultOf(ticks, await reports.runs('lockRunDelete')),
      once: resultOf(ticks, await reports.runs('once'), course),
    };
  } finally {
    await office.close();
  }
}

/** Resolves after so many ticks. */
async function runInstances(count: number, reports: ReportsService): Promise<Course> {
  say('Four instances of a service are starting. The clock of instance 4 is 700 ms ahead.');
  const fleet = await Fleet.start();
  try {
    const accidents = new Accidents(fleet);
    const course = new Course(nextTicks(count), accidents);
    fleet.onNews = (from, news) => {
      course.hear(from, news);
    };
    // As long as each tick has: until the next one is due.
    await setTimeout((course.ticks.at(-1) ?? 0) + PERIOD_MS - Date.now());
    await accidents.end();
    await untilDone(course, reports);
    return course;
  } finally {
    await fleet.close();
  }
}

/** With `once: 'tick'` every tick is done in the end; one that is not done by then counts as lost. */
async function untilDone(course: Course, reports: ReportsService): Promise<void> {
  const until = Date.now() + PATIENCE_MS;
  while (resultOf(course.ticks, await reports.runs('once'), course).lost > 0 && Date.now() < until)
    await setTimeout(LOOK_EVERY_MS);
}

function nextTicks(count: number): number[] {
  const first = Math.ceil((Date.now() + HEADSTART_MS) / PERIOD_MS) * PERIOD_MS;
  return Array.from({ length: count }, (_, i) => first + i * PERIOD_MS);
}
