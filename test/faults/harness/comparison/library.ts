import type { Redis } from 'ioredis';

/** What a library tells the holder of a lock. */
export interface Hold {
  /** Returns false once the library has given any sign that the lock may be lost. */
  isHeld(): boolean;
  /** The fencing token, if the library issues one. */
  readonly token?: string;
}

/** Tries to acquire the lock, runs the work and releases the lock. The caller repeats the call if it fails. */
export type WithLock = (key: string, work: (hold: Hold) => Promise<void>) => Promise<unknown>;

export interface Timing {
  readonly leaseMs: number;
  /** How often the other libraries extend a lock. nestjs-locked always renews after a third of the lease. */
  readonly renewalMs: number;
  /** The delay between the attempts of a library that polls. */
  readonly retryMs: number;
}

/** One library in one configuration. */
export interface Library {
  readonly name: string;
  /** The folder of the installed package. Absent for nestjs-locked, whose commit is named instead. */
  readonly folder?: string;
  /** Describes the configuration in the report, in Markdown. */
  readonly configuration: string;
  /** The Redis key of the lock. Absent for the control, which takes no lock. */
  readonly redisKey?: string;
  /** Runs in a worker process. */
  open(client: Redis, timing: Timing): Promise<WithLock>;
}
