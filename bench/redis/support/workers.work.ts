import { acquireOrThrow, loadAdapter, type AdapterSettings } from '../../support/adapter.js';
import { type Workload, type GrantLog, runWorkload } from '../../support/workload.js';
import type { Subject } from '../../support/subject.js';

export type RedisWorkload = Subject & AdapterSettings & Workload;

export async function runWorkers(input: RedisWorkload): Promise<GrantLog> {
  const adapter = await (await loadAdapter(input.module)).open(input);
  const release = await acquireOrThrow(adapter, `warm-up ${String(process.pid)}`);
  await release();
  const log = await runWorkload(adapter, input);
  await adapter.close();
  return log;
}
