import { acquireOrThrow, loadAdapter, type AdapterSettings } from '../../support/adapter.js';
import { type Workload, type GrantLog, runWorkload } from '../../support/workload.js';
import type { Subject } from '../../support/subject.js';
import { countStatements } from './statement-count.js';

export type SqlWorkload = Subject & AdapterSettings & Workload;

export interface SqlWorkloadResult {
  readonly log: GrantLog;
  readonly statements: number;
}

export async function runWorkers(input: SqlWorkload): Promise<SqlWorkloadResult> {
  const statements = countStatements();
  const adapter = await (await loadAdapter(input.module)).open(input);
  // Warm up concurrently, so that adapters that need a connection per worker open them all before the start.
  const warmUp = async (_: unknown, worker: number): Promise<void> => {
    const release = await acquireOrThrow(adapter, `warm-up ${String(process.pid)} ${String(worker)}`);
    await release();
  };
  await Promise.all(Array.from({ length: input.workers }, warmUp));
  const before = statements();
  const log = await runWorkload(adapter, input);
  const sent = statements() - before;
  await adapter.close();
  return { log, statements: sent };
}
