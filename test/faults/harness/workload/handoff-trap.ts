import { setTimeout as sleep } from 'node:timers/promises';
import type { HeldLease } from '../client/held-lease.js';
import { QueueEntries } from '../history/queue-entries.js';
import type { Call } from './call.js';
import type { AtHandoff } from './worker-config.js';

/**
 * Starts a fault at the worst moment for a worker: it has just received one key from the backend's queue, and still waits for another.
 * The fault then hits both a new holder and a waiter that is about to be handed its key.
 */
export class HandoffTrap {
  readonly queued = new QueueEntries();
  /** The calls of this process that wait for a key or hold one. */
  readonly calls = new Set<Call>();
  #armed: AtHandoff | undefined;

  arm(atHandoff: AtHandoff | undefined): void {
    this.#armed = atHandoff;
  }

  /** Call it in the same tick as the grant: a pause or a block must begin before the library can do any more I/O. */
  async onGrant(call: Call, held: HeldLease): Promise<void> {
    if (!this.#armed || !held.isFirstTurn || !this.queued.has(held.owner)) return;
    const others = [...this.calls].filter((other) => other !== call);
    if (others.some(({ wasGranted }) => wasGranted) || others.every(({ key }) => key === call.key)) return;
    const { action, ms } = this.#armed;
    this.#armed = undefined;
    process.send?.({ trapped: true });
    if (action === 'pause') process.kill(process.pid, 'SIGSTOP');
    else if (action === 'block') block(ms);
    else await sleep(ms);
  }
}

function block(ms: number): void {
  // Sleeps instead of spinning, so that a long block takes no CPU from other tests.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
