import { setTimeout } from 'node:timers/promises';
import type { StaleWrite } from '../harness/parent.js';
import { SHORT_LEASE_MS } from '../harness/short-lease.js';
import type { SaleProgress } from './sale-progress.js';
import type { SaleOptions } from './options.js';
import type { Shop } from './shop.js';

/** The faults that were injected during one run. */
export interface InjectedFaults {
  readonly killed: number;
  /** The outcome of each paused worker's transaction after the worker resumed. */
  readonly staleWrites: readonly StaleWrite[];
}

/**
 * How long to wait for the paused workers' outcomes after the last response. A worker only pauses when it starts a
 * transaction, so an outcome may never arrive.
 */
const OUTCOME_TIMEOUT_MS = 20_000;

/** Long enough for the paused worker's lease to expire. */
const MIN_PAUSE_MS = 1.5 * SHORT_LEASE_MS;

/** A paused worker resumes after this time, even if the other workers have not reached their target. */
const MAX_PAUSE_MS = 15_000;

/** Injects the faults in `options` as the sale progresses. Call `end()` after the last response. */
export function injectFaults({ kill = [], pause = [] }: SaleOptions, shop: Shop, progress: SaleProgress) {
  const killing = killWorkers(kill, shop, progress);
  const pausing = pauseWorkers(pause, shop, progress);
  // Avoid unhandled rejections. end() reports the errors.
  for (const injection of [killing, pausing]) injection.catch(() => undefined);
  return {
    async end(): Promise<InjectedFaults> {
      progress.end();
      const killed = await killing;
      const staleWrites = await Promise.race([pausing, setTimeout(OUTCOME_TIMEOUT_MS, [], { ref: false })]);
      if (staleWrites.length === pause.length) return { killed, staleWrites };
      throw new Error('The sale ended before a worker could be paused. Increase --stock.');
    },
  };
}

/** Kills a worker at each percentage. A kill does not wait for earlier restarts, which can outlast the sale. */
async function killWorkers(percents: readonly number[], shop: Shop, progress: SaleProgress): Promise<number> {
  const kill = async (percent: number): Promise<boolean> =>
    (await progress.waitForPercent(percent)) && shop.killWorker(progress);
  return (await Promise.all(percents.map(kill))).filter(Boolean).length;
}

/**
 * Pauses one worker at a time, so that the others can keep selling. A pause lasts until the next pause is due or the
 * stock is sold out.
 */
async function pauseWorkers(percents: readonly number[], shop: Shop, progress: SaleProgress): Promise<StaleWrite[]> {
  const outcomes: StaleWrite[] = [];

  for (const [i, percent] of percents.entries()) {
    if (!(await progress.waitForPercent(percent))) break;
    outcomes.push(await shop.pauseWorker(() => waitForOtherWorkers(progress, percents[i + 1] ?? 100)));
  }

  return outcomes;
}

async function waitForOtherWorkers(progress: SaleProgress, percent: number): Promise<void> {
  const targetReached = Promise.race([
    progress.waitForPercent(percent),
    setTimeout(MAX_PAUSE_MS, false, { ref: false }),
  ]);
  await Promise.all([targetReached, setTimeout(MIN_PAUSE_MS)]);
}
