/** The configuration that a worker process receives at startup. */
export interface WorkerConfig {
  /** The worker's name in the history. */
  readonly process: string;
  /** The file in which the worker records its events. */
  readonly history: string;
  readonly url: string;
  readonly leaseMs: number;
  readonly waitMs: number;
  readonly keys: readonly string[];
  /** The number of concurrent callers. Each one takes locks in a loop. */
  readonly callers: number;
  readonly seed: number;
  /** The initial profile. */
  readonly profile: WorkloadProfile;
}

/** A way of using a lock. scenarios.ts implements all of them except `plain`. */
export type Scenario =
  | 'plain'
  | 'tries'
  | 'aborts'
  | 'reads'
  | 'permits'
  | 'throws'
  | 'releases-twice'
  | 'shares'
  | 'never-settles'
  | 'hangs';

/** How the callers of a worker behave. */
export interface WorkloadProfile {
  /** Each call picks one at random. Repeat a scenario to make it more likely. */
  readonly scenarios: readonly Scenario[];
  /** The fraction of calls that hold their key for up to two leases. */
  readonly longWorkRatio: number;
}

/**
 * What a worker does for `ms` right after its next handoff: stop itself, block its event loop, or just hold the key.
 */
export interface AtHandoff {
  readonly action: 'pause' | 'block' | 'hold';
  readonly ms: number;
}

/** A message from the harness to a running worker. */
export type WorkerCommand =
  | { readonly profile: WorkloadProfile }
  /** Block the event loop for this long. */
  | { readonly blockMs: number }
  /** `null` cancels the previous command. */
  | { readonly atHandoff: AtHandoff | null }
  /** An entry that the harness has seen in a queue on the server. */
  | { readonly queued: string }
  /** Call `process.exit()` without closing the locker, like an application without shutdown hooks. */
  | { readonly exit: true }
  | { readonly close: true };
