import type { RegisterReply, RegisterRequest } from '../workload/register-server.js';

/** From a worker to the harness. Each message is answered before the worker sends the next one. */
export type WorkerMessage =
  | { readonly op: 'granted' }
  /** `checkedAt` is the time on the shared clock at which the library last said that the lock is held. */
  | { readonly op: 'access'; readonly checkedAt: number; readonly requests: readonly RegisterRequest[] }
  | { readonly op: 'finished'; readonly wasTold: boolean };

export interface HarnessReply {
  /** For `granted`: how long to keep updating the counter. */
  readonly holdMs?: number;
  /** For `access`: one reply for each request. */
  readonly replies?: readonly RegisterReply[];
}
