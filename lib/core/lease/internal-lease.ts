import type { LockMode } from '../contract/backend.js';
import type { LockerContext } from './context.js';
import type { LostReason } from '../contract/errors.js';
import type { Lease } from './lease.js';
import type { Settings } from '../contract/options.js';
import type { ReentrantCalls } from './reentrant-calls.js';

/** A lease as core sees it: work inside of it may join it. */
export interface InternalLease extends Lease {
  readonly context: LockerContext;
  /** In which the key is held, whatever calls inside have asked for. */
  readonly mode: LockMode;
  /** Whether others have the key with it, without a number: what joins it need not take turns. */
  readonly isReadLock: boolean;
  readonly settings: Settings;
  readonly lengthMs: number;
  /** Whether work must not start with this lease, because it is lost or less than half of it is left. */
  readonly isStale: boolean;
  /** Whether it is valid right now, also if the machine has slept. */
  readonly isSafe: boolean;
  readonly lostReason: LostReason | undefined;
  /** Whether it is neither released nor lost. */
  readonly isLive: boolean;
  /** Whether calls in its async context may still join it. */
  readonly isJoinable: boolean;
  /** Whether somebody below it is at work or waits to be. */
  readonly hasReentrantCalls: boolean;
  /** Those who take part in it. */
  readonly reentrantCalls: ReentrantCalls;
  /** Whether it is a part of `lease`. */
  isNestedIn(lease: InternalLease): boolean;
  /** Why it is lost, also when a stop of the process has kept everybody from being told. */
  detectLoss(): LostReason | undefined;
  /**
   * Asks the backend whether the lease has lasted, if the machine may have slept past its deadline. Afterwards `findLoss` is reliable.
   *
   * @returns `undefined` if there is no such doubt, so that the usual case needs no promise
   */
  verify(): Promise<void> | undefined;
  /** Nobody gets a turn below it any more, at any depth. */
  rejectReentrantWaiters(error: unknown): void;
  /** Gives it back at once, whatever `minHold` says: no work was done in it. */
  releaseUnused(): Promise<void>;
  /** For what goes wrong where no caller may be told. */
  reportError(error: unknown): void;
}
