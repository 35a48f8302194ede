import { Logger } from '@nestjs/common';
import { getPauseMs } from '../../core/backend/grant-pause.js';
import { type Duration, parseDuration } from '../../core/contract/duration.js';
import { type LockBackendError, LockUsageError } from '../../core/contract/errors.js';
import type { Taken } from '../../core/contract/options.js';

/** The part of a BullMQ job that {@link postponeWhenBusy} uses. */
export interface PostponableJob {
  /** The token of the worker that is processing the job. It is not a fencing token. */
  readonly token?: string | undefined;
  /** Moves the job to the delayed set until `timestamp`, in ms since the epoch. */
  moveToDelayed(timestamp: number, token?: string): Promise<unknown>;
}

/**
 * Options for `@Locked` on the `process()` method of a BullMQ processor. If the key is busy, the job moves to the
 * delayed set. It uses none of its attempts, and does not occupy a worker slot while it waits. Do not set
 * `maxStartedAttempts` on the worker: each postponement counts towards it, so a job could fail without ever running.
 * A job is also postponed during the pause that follows a restart of Redis. In an outage, it fails.
 *
 * ```ts
 * @Locked('order:<job.data.orderId>', postponeWhenBusy())
 * async process(job: Job<Payment>): Promise<void> {}
 * ```
 *
 * @param delay the average delay; default 1 s. Each job gets between 50 % and 150 % of it, so that jobs with the same
 *   key do not all return together.
 * @throws LockOptionsError if `delay` is not a positive duration
 */
export function postponeWhenBusy(delay: Duration = '1s'): {
  readonly wait: 0;
  readonly onBusy: (busy: Taken, job: PostponableJob) => Promise<never>;
  readonly onUnavailable: (error: LockBackendError, job: PostponableJob) => Promise<never>;
} {
  const delayMs = parseDuration('delay', delay, { min: 1 });
  let hasWarned = false;

  const postpone = async (cause: Error, job: PostponableJob): Promise<never> => {
    if (typeof (job as Partial<PostponableJob> | undefined)?.moveToDelayed !== 'function') {
      const message = 'postponeWhenBusy() needs a BullMQ job as the first argument of the locked method.';
      throw new LockUsageError(message, { cause });
    }

    // The `queue` of a running job is its worker.
    const { queue } = job as { queue?: { opts?: { maxStartedAttempts?: number } } };

    if (queue?.opts?.maxStartedAttempts && !hasWarned) {
      hasWarned = true;
      new Logger('nestjs-locked').warn(
        'postponeWhenBusy() has postponed a job of a worker with `maxStartedAttempts`. BullMQ counts each postponement as a start, so a job with a busy key can fail without running. Remove `maxStartedAttempts`.',
      );
    }

    await job.moveToDelayed(Date.now() + Math.round(delayMs * (0.5 + Math.random())), job.token);
    // BullMQ recognises its DelayedError by name, so this package does not have to load BullMQ.
    throw Object.assign(new Error('The job was postponed, because its lock is busy.'), { name: 'DelayedError' });
  };

  return {
    wait: 0,
    onBusy: postpone,
    onUnavailable: (error, job) => (getPauseMs(error) === undefined ? Promise.reject(error) : postpone(error, job)),
  };
}
