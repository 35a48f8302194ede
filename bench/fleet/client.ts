import type { GrantLog, Workload } from '../support/workload.js';

export interface ClientRun extends Workload {
  /** Which of the client's locks to use. Every client also has the negative control, `no-lock`. */
  readonly kind: string;
  /** In monotonic ms. */
  readonly startAt: number;
}

/** A process that stays connected to the server, and runs one workload at a time. */
export interface Client {
  /** Resolves when the process has connected. */
  readonly ready: Promise<unknown>;
  run(run: ClientRun): Promise<GrantLog>;
  stop(): Promise<void>;
}
