import { on } from 'node:events';
import { type LockAdapter, loadAdapter } from '../support/adapter.js';
import { untilMonotonic } from '../support/monotonic.js';
import { CONTROL, type Subject } from '../support/subject.js';
import { runWorkload } from '../support/workload.js';
import type { ClientRun } from './client.js';

/** The locks of a client, by their kind. */
export type Locks = Readonly<Record<string, Subject>>;

/** Runs the workloads that the parent sends, until it disconnects. */
export async function serveRuns({ locks, url }: { locks: Locks; url: string }): Promise<void> {
  const messages = on(process, 'message') as AsyncIterable<[ClientRun]>;
  // The lease and the wait are the defaults.
  const settings = { url, leaseMs: 10_000, waitMs: 15_000 };
  const adapters = new Map<string, LockAdapter>();
  for (const [kind, subject] of Object.entries({ ...locks, [CONTROL]: { module: CONTROL, retryMs: 0 } }))
    adapters.set(kind, await (await loadAdapter(subject.module)).open({ ...settings, ...subject }));
  process.send?.({ ready: true });
  for await (const [run] of messages) {
    const adapter = adapters.get(run.kind);
    if (!adapter) throw new Error(`Unknown kind of lock: ${run.kind}`);
    await untilMonotonic(run.startAt);
    process.send?.(await runWorkload(adapter, run, run.startAt));
  }
}
