import driver from 'cassandra-driver';
import { acquireOrThrow, type AdapterSettings, loadAdapter } from '../support/adapter.js';
import type { Metrics } from '../support/benchmark.js';
import { timePairs } from '../support/pairs.js';
import type { Subject } from '../support/subject.js';
import { type GrantLog, runWorkload, type Workload } from '../support/workload.js';

const WARM_UP_MS = 1_000;

/** Counts the statements that this process sends from now on. */
function countStatements(): () => number {
  let count = 0;
  const prototype = driver.Client.prototype as { execute: (...args: unknown[]) => unknown };
  const { execute } = prototype;
  prototype.execute = function (...args) {
    count++;
    return execute.apply(this, args);
  };
  return () => count;
}

/** Measures one worker, either on one key or on a new key each time. */
export async function measurePairs(
  input: Subject & AdapterSettings & { ms: number; newKeys: boolean },
): Promise<Metrics> {
  const statements = countStatements();
  const adapter = await (await loadAdapter(input.module)).open(input);
  let pairs = 0;
  const metrics = await timePairs(input.ms, async () => {
    pairs++;
    await (
      await acquireOrThrow(adapter, `key ${process.pid} ${input.newKeys ? pairs : 0}`)
    )();
  });
  await adapter.close();
  return { ...metrics, 'statements/pair': statements() / pairs };
}

export async function runWorkers(input: Subject & AdapterSettings & Workload): Promise<GrantLog> {
  const adapter = await (await loadAdapter(input.module)).open(input);
  for (const until = performance.now() + WARM_UP_MS; performance.now() < until;)
    await (
      await acquireOrThrow(adapter, `warm-up ${process.pid}`)
    )();
  const log = await runWorkload(adapter, input);
  await adapter.close();
  return log;
}
