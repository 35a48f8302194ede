import { acquireOrThrow, loadAdapter, type AdapterSettings } from '../support/adapter.js';
import { type Workload, type GrantLog, runWorkload } from '../support/workload.js';
import type { Subject } from '../support/subject.js';

export interface PeerWorkload extends Workload, AdapterSettings {
  readonly ownKeys: boolean;
  /** How long each process locks private keys before the measurement, so that JIT compilers can optimise the code. */
  readonly warmUpMs: number;
}

export async function runWorkers(input: Subject & PeerWorkload): Promise<GrantLog> {
  const adapter = await (await loadAdapter(input.module)).open(input);
  const until = performance.now() + input.warmUpMs;
  const warmUp = async (_: unknown, worker: number): Promise<void> => {
    const key = `warm-up-${String(process.pid)}-${String(worker)}`;
    while (performance.now() < until) await (await acquireOrThrow(adapter, key))();
  };
  await Promise.all(Array.from({ length: input.workers }, warmUp));
  const log = await runWorkload(adapter, input);
  await adapter.close();
  return log;
}
