import { setTimeout } from 'node:timers/promises';
import type { StaleWrite } from '../processes/parent.js';
import { LEASE_MS } from '../../app/shop/shop.module.js';
import type { Course } from './course.js';
import type { SaleOptions } from './options.js';
import type { Shop } from './shop.js';

/** What happened to the workers of one run. */
export interface Accidents {
  readonly killed: number;
  /** What came of the write of each worker that was stopped beyond its lease. */
  readonly staleWrites: readonly StaleWrite[];
}

/** What came of a stopped worker is told soon after its last buyer was answered; of one that never sold, nothing is. */
const LAST_WORD_MS = 20_000;

/** Beyond the lease that it had. */
const SHORTEST_PAUSE_MS = 1.5 * LEASE_MS;

/** A worker that was stopped is woken when the others have sold on, or after so long. */
const LONGEST_PAUSE_MS = 15_000;

/** Has the accidents of `options` happen from now on, as the sale takes its course; ended when the buyers are through. */
export function beginAccidents({ kill = [], pause = [] }: SaleOptions, shop: Shop, course: Course) {
  const killing = killWorkers(kill, shop, course);
  const pausing = pauseWorkers(pause, shop, course);
  // Both are told at the end.
  for (const accidents of [killing, pausing]) accidents.catch(() => undefined);
  return {
    async end(): Promise<Accidents> {
      course.end();
      const killed = await killing;
      const staleWrites = await Promise.race([pausing, setTimeout(LAST_WORD_MS, [], { ref: false })]);
      if (staleWrites.length === pause.length) return { killed, staleWrites };
      throw new Error('A worker that was to be stopped never sold. Give more --stock.');
    },
  };
}

/** Each when it is due, also while another is being replaced: a sale may be over sooner than a worker has started. */
async function killWorkers(percents: readonly number[], shop: Shop, course: Course): Promise<number> {
  const kill = async (percent: number): Promise<boolean> => (await course.reaches(percent)) && shop.killWorker(course);
  return (await Promise.all(percents.map(kill))).filter(Boolean).length;
}

/** One at a time, each until the next is due or all is sold: the others must be able to sell meanwhile. */
async function pauseWorkers(percents: readonly number[], shop: Shop, course: Course): Promise<StaleWrite[]> {
  const outcomes: StaleWrite[] = [];
  for (const [i, percent] of percents.entries()) {
    if (!(await course.reaches(percent))) break;
    outcomes.push(await shop.pauseWorker(() => othersSell(course, percents[i + 1] ?? 100)));
  }
  return outcomes;
}

async function othersSell(course: Course, percent: number): Promise<void> {
  const soldOn = Promise.race([course.reaches(percent), setTimeout(LONGEST_PAUSE_MS, false, { ref: false })]);
  await Promise.all([soldOn, setTimeout(SHORTEST_PAUSE_MS)]);
}
