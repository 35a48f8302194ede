/*
 * The scenario of all maintenance specs. Two instances work before, during and after an operation on the servers, and a
 * third starts as soon as the operation has switched servers. Each instance is a process with the default options. It
 * locks new keys at a steady rate, competes for one long hold, makes fenced sales of one item, and runs `once()` tasks.
 *
 * Each run prints its disruption.
 */

import { printNote } from '../../support/print-note.js';
import { startPostgres } from '../../support/servers/sql-server.js';
import { now } from '../../support/timing/period.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { type Disruption, measureDisruption } from './disruption.js';
import { type Call, findViolations, type Violations } from './history.js';
import { Instance } from './instance.js';
import { createShopTables, readSales } from './shop.js';

const INSTANCE_COUNT = 3;
const RECOVERY_TIMEOUT_MS = 60_000;

/** The timeout of a test that starts its servers and runs the scenario. */
export const SCENARIO_TIMEOUT_MS = 240_000;

export interface Maintenance {
  readonly backendUrl: string;
  /** A database with the tables of `createShopTables()`. Default: a new PostgreSQL server that is left alone. */
  readonly shopUrl?: string;
  /** The time between two new keys, which also sets the pace of all other calls. Default: 100 ms. */
  readonly orderIntervalMs?: number;
  /** @param startLateInstance must be called once, just after the switch */
  operate(startLateInstance: () => void): Promise<void>;
}

export interface Outcome extends Disruption {
  readonly violations: Violations;
  readonly calls: readonly Call[];
  /** The start of the operation. */
  readonly operatedAt: number;
}

/** @throws Error if an instance crashes, prints something, or does not recover */
export async function runScenario(maintenance: Maintenance): Promise<Outcome> {
  if (maintenance.shopUrl) return await runInstances(maintenance, maintenance.shopUrl);
  const shop = await startPostgres();
  try {
    await createShopTables(shop);
    return await runInstances(maintenance, shop.url);
  } finally {
    await shop.stop();
  }
}

async function runInstances(maintenance: Maintenance, shopUrl: string): Promise<Outcome> {
  const { backendUrl, orderIntervalMs = 100 } = maintenance;
  const settings = { instanceCount: INSTANCE_COUNT, backendUrl, shopUrl, orderIntervalMs };
  const early = [0, 1].map((index) => new Instance({ ...settings, index }));
  const late = new Instance({ ...settings, index: 2 });
  const instances = [...early, late];
  try {
    await Promise.all(instances.map((instance) => instance.untilLoaded()));
    for (const instance of early) instance.start();
    await untilWorking(early);
    const operatedAt = now();
    await maintenance.operate(() => late.start());
    await untilWorking(instances);
    await Promise.all(instances.map((instance) => instance.stop()));

    const calls = instances.flatMap((instance) => instance.calls);
    const reportHolds = calls.flatMap(({ kind, hold }) => (kind === 'report' && hold ? [hold] : []));
    expect(Math.min(...reportHolds.map(({ startedAt }) => startedAt))).toBeLessThan(operatedAt);
    const disruption = measureDisruption(calls, operatedAt);
    printNote(`${expect.getState().currentTestName}: ${calls.length} calls, ${JSON.stringify(disruption)}`);
    return { ...disruption, calls, operatedAt, violations: findViolations(calls, await readSales(shopUrl)) };
  } finally {
    await Promise.all(instances.map((instance) => instance.kill()));
  }
}

/** Waits until each instance has completed an order, a sale and a task that it starts from now on. */
async function untilWorking(instances: readonly Instance[]): Promise<void> {
  const since = now();
  const isNewSuccess = ({ calledAt, error, kind, hold }: Call): boolean =>
    calledAt > since && !error && (kind === 'task' || hold !== undefined);
  for (const [index, instance] of instances.entries()) {
    for (const kind of ['order', 'sale', 'task']) {
      const hasSucceeded = async (): Promise<boolean> => {
        instance.assertRunning();
        const calls = instance.calls.filter((call) => call.kind === kind);
        if (calls.some(isNewSuccess)) return true;
        // A timeout reports this error as its cause.
        throw new Error(`The latest call: ${JSON.stringify(calls.at(-1))}`);
      };
      await pollUntil(`instance ${index} completes a new ${kind}`, hasSucceeded, RECOVERY_TIMEOUT_MS);
    }
  }
}
