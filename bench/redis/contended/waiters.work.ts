import { acquireFor, contestantModule, type ContestantSettings } from '../support/contestant.js';
import { untilMonotonic } from '../support/monotonic.js';
import { started } from '../support/starting-line.js';
import type { Entrant } from '../support/entrant.js';

export interface Waiting extends Entrant, ContestantSettings {
  /** How long the key stays busy after the start, in ms. */
  readonly busyMs: number;
  readonly waiters: number;
}

/** Acquires the key before the start, and holds it for `busyMs` after the start. */
export async function hold({ module, busyMs, ...settings }: Waiting): Promise<void> {
  const contestant = await (await contestantModule(module)).open(settings);
  const release = await acquireFor(contestant, 'busy');
  await untilMonotonic((await started()) + busyMs);
  await release();
  await contestant.close();
}

/** Runs waiters that are blocked until the holder releases the key. Each then acquires and releases it. */
export async function wait({ module, waiters, ...settings }: Waiting): Promise<void> {
  const contestant = await (await contestantModule(module)).open(settings);
  const release = await acquireFor(contestant, `warm-up ${String(process.pid)}`);
  await release();
  await started();
  const waiter = async (): Promise<void> => {
    const releaseBusyKey = await acquireFor(contestant, 'busy');
    await releaseBusyKey();
  };
  await Promise.all(Array.from({ length: waiters }, waiter));
  await contestant.close();
}
