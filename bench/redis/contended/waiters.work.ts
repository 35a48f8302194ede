import { acquireOrThrow, loadAdapter, type AdapterSettings } from '../../support/adapter.js';
import { untilMonotonic } from '../../support/monotonic.js';
import { waitForStart } from '../../support/start-barrier.js';
import type { Subject } from '../../support/subject.js';

export interface WaiterOptions extends Subject, AdapterSettings {
  /** How long the key stays busy after the start, in ms. */
  readonly busyMs: number;
  readonly waiters: number;
}

/** Acquires the key before the start, and holds it for `busyMs` after the start. */
export async function hold({ module, busyMs, ...settings }: WaiterOptions): Promise<void> {
  const adapter = await (await loadAdapter(module)).open(settings);
  const release = await acquireOrThrow(adapter, 'busy');
  await untilMonotonic((await waitForStart()) + busyMs);
  await release();
  await adapter.close();
}

/** Runs waiters that are blocked until the holder releases the key. Each then acquires and releases it. */
export async function wait({ module, waiters, ...settings }: WaiterOptions): Promise<void> {
  const adapter = await (await loadAdapter(module)).open(settings);
  const release = await acquireOrThrow(adapter, `warm-up ${String(process.pid)}`);
  await release();
  await waitForStart();
  const waiter = async (): Promise<void> => {
    const releaseBusyKey = await acquireOrThrow(adapter, 'busy');
    await releaseBusyKey();
  };
  await Promise.all(Array.from({ length: waiters }, waiter));
  await adapter.close();
}
