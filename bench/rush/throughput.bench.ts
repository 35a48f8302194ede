import type { Benchmark, Metrics } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { assertSafeGrants, getGrantRate } from '../support/grant-metrics.js';
import { runWithBuild } from '../support/other-build.js';
import { FAILED_CALLS } from '../support/samples.js';
import { StartBarrier } from '../support/start-barrier.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { dropWarmUp } from '../support/warm-up.js';
import type { GrantLog } from '../support/workload.js';
import { describeNetwork, measureOnServer, type Network, type Round } from './servers.js';
import { lockContendedKeys, lockFreeKeys } from './throughput.work.js';

/** The last release without batches on MongoDB. */
const RELEASE_1_8 = 'test/package/released/nestjs-locked-a6c16eb.tgz';
const PROCESSES_PER_BUILD = 2;
/** The processes that happen to get the keys first stay ahead for about 10 s, until the others have queued for them. */
const WARM_UP_MS = 15_000;

export function createFreeKeys(network: Network, keys: number): Benchmark {
  const measure = ({ target, ms }: Round) => runInChild('rush/throughput.work', lockFreeKeys, { ...target, keys, ms });
  return {
    name: `${network.backend}, ${String(keys)} callers, each with its own key`,
    settings: `one process with the default options; ${describeNetwork(network)}`,
    better: 'more',
    ...measureOnServer(network, measure),
  };
}

export function createMixedFleet(network: Network, keys: number): Benchmark {
  return {
    name: `${network.backend}, ${String(keys)} contended keys during an upgrade`,
    settings: `${String(PROCESSES_PER_BUILD)} processes of the measured build and as many of 1.8.0, each with a caller for every key; ${describeNetwork(network)}`,
    better: 'more',
    ...measureOnServer(network, (round) => measureMixedFleet(round, keys)),
  };
}

async function measureMixedFleet({ target, ms }: Round, keys: number): Promise<Metrics> {
  const barrier = new StartBarrier(2 * PROCESSES_PER_BUILD);
  const callers = { ...target, keys, ms: WARM_UP_MS + ms };
  const runProcess = () => runInChild('rush/throughput.work', lockContendedKeys, callers, barrier);
  const runProcesses = () => Promise.all(Array.from({ length: PROCESSES_PER_BUILD }, runProcess));
  // The measured processes must start first, because `runWithBuild` applies to all that start after it.
  const [measured, released] = await Promise.all([runProcesses(), runWithBuild(RELEASE_1_8, runProcesses)]);

  for (let key = 0; key < keys; key++) {
    const logsOfKey = [...measured, ...released].flatMap((logs) => logs[key] ?? []);
    // Failed calls are a result here, not a violation.
    const grants = logsOfKey.map((log) => ({ ...log, timedOut: 0, expired: 0 }));
    assertSafeGrants(grants, { module: NESTJS_LOCKED, retryMs: 0 });
  }

  const getRate = (logs: GrantLog[][]): number => getGrantRate(dropWarmUp(logs.flat(), WARM_UP_MS), ms);
  return {
    'grants/s': getRate(measured),
    'grants/s of 1.8.0': getRate(released),
    ratio: getRate(measured) / getRate(released),
    [FAILED_CALLS]: [...measured, ...released].flat().reduce((sum, log) => sum + log.timedOut + log.expired, 0),
  };
}
