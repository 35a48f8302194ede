import type {
  CallOptions,
  ClaimOptions,
  ListOptions,
  LockInspection,
  LockList,
  LockOptions,
  RevokeOptions,
  RevokeResult,
} from '../../../../lib/core/index.js';
import { CommandChild } from '../../../support/processes/command-child.js';

export const WORKER_SCRIPT = 'test/faults/mixed-versions/fleet/worker.child.mjs';

/** The interval of the workers' job schedule. */
export const TICK_MS = 1_000;

/** A loop that takes the lock repeatedly. Only a writer increments the counter. */
export interface Caller {
  readonly role: 'writer' | 'reader' | 'permit';
  readonly options: LockOptions;
  /** Replaces the key of the contention. */
  readonly keys?: readonly string[];
  /** Whether the caller's `Locker` allows `key-spelling`. */
  readonly keepsSpelling?: boolean;
}

/** A `JobStatus` after JSON serialization. */
interface SerializedJobStatus {
  readonly lastRun?: {
    readonly tick?: string;
    readonly outcome: string;
    readonly startedAt: string;
    readonly endedAt?: string;
  };
  readonly running?: { readonly tick?: string };
  readonly nextDue?: string;
}

/** A `Claim` after JSON serialization. */
export interface SerializedClaim {
  readonly storeKey: string;
  readonly backend: string;
  readonly owner: string;
  readonly token: string;
  readonly expiresAt: string;
}

export type SerializedClaimResult =
  | { readonly claimed: true; readonly claim: SerializedClaim }
  | { readonly claimed: false; readonly owner: string; readonly expiresAt: string };

/** The commands of worker.child.mjs. */
interface Commands {
  /** Connects, and returns the URL of the module that the worker has loaded. */
  start(): string;
  /** Returns the token. The worker holds the lease until `release`. */
  acquire(key: string, options: CallOptions): string;
  /** Returns whether the lease was still held. */
  release(key: string): boolean;
  /** Tries the lock once, and releases it if it was granted. */
  isAvailable(key: string, options: LockOptions): boolean;
  /** Runs the callers concurrently until `stopContending`. */
  contend(key: string, callers: readonly Caller[], files: { log: string; counter: string }): undefined;
  stopContending(): undefined;
  /** Returns whether this worker ran the task. */
  once(key: string, options: { fail?: boolean; keepsSpelling?: boolean }): boolean;
  /**
   * Fires the job's timer, and returns the ticks that this worker ran. With `pause`, the run lasts until `resumeTick`.
   */
  runTick(key: string, tick: number, options: { pause?: boolean }): number[];
  resumeTick(): undefined;
  jobStatus(key: string): SerializedJobStatus;
  /** The dates in the result are strings. */
  inspect(key: string): LockInspection;
  /** The dates in the result are strings. */
  list(options: ListOptions): LockList;
  revoke(key: string, options: RevokeOptions): Pick<RevokeResult, 'outcome'>;
  /** Returns the sorted keys in the job catalogue. */
  listJobs(prefix: string): string[];
  forgetJob(key: string): boolean;
  /** Makes a fenced write to the database of the lock backend. */
  writeToMongodb(
    method: 'guard' | 'fencedUpdate',
    token: { storeKey: string; backend: string; token: string },
  ): undefined;
  claim(key: string, options: ClaimOptions & { readonly ifToken?: string }): SerializedClaimResult;
  getClaim(key: string): SerializedClaim | undefined;
  releaseClaim(key: string, owner: string, options?: { readonly ifToken: string }): boolean;
  /** Acquires the keys in one call. The worker holds them until `release` with the first key. */
  acquireAll(keys: readonly string[]): undefined;
}

/** A child process with one `Locker`. */
export class Worker extends CommandChild<Commands> {
  constructor(name: string, script: string, url: string) {
    super(script, [name, url, String(TICK_MS)], { name, silent: true });
  }
}
