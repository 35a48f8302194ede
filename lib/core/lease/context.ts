import type { TimerQueue } from '../util/timer-queue.js';
import type { LockOrderChecker } from '../diagnostics/lock-order.js';
import type { BackendClient } from '../backend/backend-client.js';
import type { WaitStrategy } from '../backend/wait-strategy.js';
import type { Telemetry } from '../diagnostics/telemetry.js';

/** Limits of one process. What is beyond them gets LockQuotaError instead of memory. */
export interface Quota {
  /** Keys held at once, those included that are being waited for. */
  readonly held: number;
  /** Callers waiting, over all keys: all that are not granted yet. */
  readonly waiting: number;
  /** Callers waiting for one key. */
  readonly waitingPerKey: number;
}

export const DEFAULT_QUOTA: Quota = { held: 10_000, waiting: 10_000, waitingPerKey: 1_000 };

/** What all lines of one Locker share. */
export interface LockerContext {
  readonly backend: { readonly name: string };
  readonly client: BackendClient;
  readonly waitStrategy: WaitStrategy;
  readonly clock: TimerQueue;
  readonly telemetry: Telemetry;
  readonly quota: Quota;
  /** Only in development. */
  readonly order: LockOrderChecker | undefined;
  readonly counts: { held: number; waiting: number };
  /** Caps every wait; infinite until the application begins to shut down. */
  maxWaitMs: number;
}
