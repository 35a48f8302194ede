import type { Redis } from 'ioredis';

/** What a library tells the holder of a lock. */
export interface Hold {
  /** Returns false once the library has given any sign that the lock may be lost. */
  isHeld(): boolean;
  /** The fencing token, if the library issues one. */
  readonly token?: string;
}

/** Tries to acquire the lock, runs the work and releases the lock. The caller repeats the call if it fails. */
export type WithLock = (work: (hold: Hold) => Promise<void>) => Promise<unknown>;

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
  open(client: Redis): Promise<WithLock>;
}
