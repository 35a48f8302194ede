import { LockUsageError } from '../contract/errors.js';
import type { Lease, ReleaseResult } from './lease.js';

/**
 * Leases on several keys that are acquired and released together. Each lease has its own fencing token, and the set has
 * none.
 */
export class LeaseSet implements AsyncDisposable {
  #signal: AbortSignal | undefined;

  /** @internal */
  constructor(
    /** The leases, in the order in which their keys are locked. */
    readonly leases: readonly Lease[],
  ) {}

  /**
   * Returns the lease on `key`.
   *
   * @throws LockUsageError if the key is not in this set
   */
  of(key: string): Lease {
    const lease = this.leases.find((candidate) => candidate.key === key);
    if (!lease)
      throw new LockUsageError(
        'LeaseSet.of() found no lease on this key. Pass one of the keys that the set was acquired with.',
        { key },
      );
    return lease;
  }

  /** Aborts with the LockLostError of the first lease that is lost. */
  get signal(): AbortSignal {
    return (this.#signal ??= AbortSignal.any(this.leases.map((lease) => lease.signal)));
  }

  /**
   * Checks that all leases are still held.
   *
   * @throws the error of {@link Lease.assertHeld} for the first lease that has ended
   */
  assertHeld(): void {
    for (const lease of this.leases) lease.assertHeld();
  }

  /**
   * Releases all leases, in reverse order.
   *
   * @returns the result of the first lease that was lost, or `{ released: true }` if none was
   * @throws the first release error, after all releases have been attempted
   */
  async release(): Promise<ReleaseResult> {
    const outcomes = await Promise.allSettled(this.leases.toReversed().map((lease) => lease.release()));
    const failed = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failed) throw failed.reason;
    const results = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
    return results.find((result) => !result.released) ?? { released: true };
  }

  /** Releases all leases at the end of an `await using` block. Never rejects. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.leases.toReversed().map((lease) => lease[Symbol.asyncDispose]()));
  }
}
