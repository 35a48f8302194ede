import { randomUUID } from 'node:crypto';
import { assertSafeGrants } from '../support/grant-metrics.js';
import { monotonicMs } from '../support/monotonic.js';
import { dropWarmUp } from '../support/warm-up.js';
import type { GrantLog, Workload } from '../support/workload.js';
import type { Client } from './client.js';

export interface Shape extends Pick<Workload, 'workers' | 'ownKeys' | 'holdMs'> {
  readonly processes: number;
}

export const BUSY_KEY: Shape = { processes: 4, workers: 25 };
/** A compiler optimises a function after a few thousand calls, however long they take. */
export const WARM_UP_LOCKS_PER_PROCESS = 3_000;
/** How long the warm-up runs before it counts its locks again. */
const WARM_UP_STEP_MS = 1_000;
/** Time for a workload to reach all processes, and for Java to start its threads. */
const START_DELAY_MS = 100;
/** The grants at the start of each measurement do not count, because the queue is still forming. */
const LEAD_MS = 250;

/** The processes of one library. They serve all rounds, and are idle while another library is measured. */
export class Fleet {
  /** Resolves when all processes have connected. */
  readonly ready: Promise<unknown>;
  readonly #clients: readonly Client[];

  constructor(startClient: () => Client) {
    this.#clients = Array.from({ length: BUSY_KEY.processes }, startClient);
    this.ready = Promise.all(this.#clients.map(({ ready }) => ready));
  }

  /** Contends for one key until the average process has had `WARM_UP_LOCKS_PER_PROCESS` locks. */
  async warmUpBusyKey(kind: string): Promise<void> {
    let locks = 0;
    while (locks < WARM_UP_LOCKS_PER_PROCESS * BUSY_KEY.processes) {
      for (const { granted } of await this.run(kind, BUSY_KEY, WARM_UP_STEP_MS)) locks += granted.length;
    }
  }

  /** Like {@link run}, but lets the queue form first. */
  async measure(kind: string, shape: Shape, ms: number): Promise<GrantLog[]> {
    return dropWarmUp(await this.run(kind, shape, LEAD_MS + ms), LEAD_MS);
  }

  /** Runs a workload on new keys. If its workers share a key, checks the guarantees of the lock. */
  async run(kind: string, { processes, ...shape }: Shape, ms: number): Promise<GrantLog[]> {
    // The libraries share a server, and each stores a key in its own format.
    const [prefix, startAt] = [randomUUID().slice(0, 8), monotonicMs() + START_DELAY_MS];
    const logs = await Promise.all(
      this.#clients.slice(0, processes).map((client, i) => {
        const key = shape.ownKeys ? `${prefix}-${String(i)}-` : prefix;
        return client.run({ ...shape, kind, key, startAt, ms });
      }),
    );
    if (!shape.ownKeys) assertSafeGrants(logs, { module: kind, retryMs: 0 });
    return logs;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.stop()));
  }
}
