import { setTimeout } from 'node:timers/promises';
import { ReportsModule } from './service/reports.module.js';
import { ReportsService } from './service/reports.service.js';
import { PERIOD_MS } from './nearest-tick.js';
import { openAdminApp } from '../harness/admin-app.js';
import { FaultInjector } from './fault-injector.js';
import { TickTracker } from './tick-tracker.js';
import { Fleet } from './fleet.js';
import type { JobsOptions } from './options.js';
import { type Results, summariseTicks } from './result.js';
import { log } from '../harness/log.js';

/** The minimum delay before the first measured tick. It allows for the instance whose clock is ahead. */
const FIRST_TICK_DELAY_MS = 1_000;
/** How long to wait for the last takeover, which can take longer than one period on a busy machine. */
const TAKEOVER_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 100;

export async function runScheduledJobs(options: JobsOptions): Promise<Results> {
  const admin = await openAdminApp(ReportsModule);

  try {
    const reports = admin.get(ReportsService);
    const tracker = await runInstances(options.ticks, reports);
    const { ticks } = tracker;
    return {
      unlocked: summariseTicks(ticks, await reports.countRuns('unlocked')),
      lockRunDelete: summariseTicks(ticks, await reports.countRuns('lockRunDelete')),
      once: summariseTicks(ticks, await reports.countRuns('once'), tracker),
    };
  } finally {
    await admin.close();
  }
}

/** Runs the instances for `count` ticks. */
async function runInstances(count: number, reports: ReportsService): Promise<TickTracker> {
  log('Starting four instances. The clock of instance 4 is 700 ms ahead.');
  const fleet = await Fleet.start();

  try {
    const faults = new FaultInjector(fleet);
    const tracker = new TickTracker(getNextTicks(count), faults);

    fleet.onMessage = (from, message) => {
      tracker.handleMessage(from, message);
    };

    // Give the last tick a full period, like the others.
    await setTimeout(Math.max(0, (tracker.ticks.at(-1) ?? 0) + PERIOD_MS - Date.now()));
    await faults.end();
    await waitForAllTicks(tracker, reports);
    return tracker;
  } finally {
    await fleet.close();
  }
}

/**
 * Waits until the `once: 'tick'` variant has completed every tick. A tick that is still missing after the timeout
 * counts as lost.
 */
async function waitForAllTicks(tracker: TickTracker, reports: ReportsService): Promise<void> {
  const deadline = Date.now() + TAKEOVER_TIMEOUT_MS;

  while (summariseTicks(tracker.ticks, await reports.countRuns('once'), tracker).lost > 0 && Date.now() < deadline) {
    await setTimeout(POLL_INTERVAL_MS);
  }
}

function getNextTicks(count: number): number[] {
  const first = Math.ceil((Date.now() + FIRST_TICK_DELAY_MS) / PERIOD_MS) * PERIOD_MS;
  return Array.from({ length: count }, (_, i) => first + i * PERIOD_MS);
}
