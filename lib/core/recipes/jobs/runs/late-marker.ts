import type { HeldLease } from '../../../lease/held-lease.js';
import type { StartedRun } from '../records/job-record.js';
import type { JobRecordRepository } from '../records/job-record.repository.js';
import { isLastAttempt, mergeLateMark } from './late-runs.js';

/** How long the write of `isLate` can delay the release. Without that write, the run may count as a failed attempt. */
const MAX_RELEASE_DELAY_MS = 1_000;

/**
 * Sets `isLate` in the job record when `maxHold` ends a run's lease, before the key is released. The next holder can
 * then tell that the run is slow and may still finish, and has not crashed (see `late-runs.ts`).
 */
export class LateMarker {
  readonly #startedAt: number;
  #marking: Promise<void> | undefined;
  #isCancelled = false;

  constructor(
    private readonly records: JobRecordRepository,
    private readonly lease: HeldLease,
    private readonly run: StartedRun,
    private readonly onGivenUp: (() => void) | undefined,
  ) {
    this.#startedAt = lease.context.clock.mono();
    lease.setLastStep('maxHold', () => this.#markInTime());
  }

  /** Call this for a run that can no longer finish. Resolves when no write is in flight. */
  async cancel(): Promise<void> {
    this.#isCancelled = true;
    await this.#marking;
  }

  #markInTime(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.lease.context.clock.setTimer(resolve, MAX_RELEASE_DELAY_MS);
      this.#marking = this.#mark().then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  async #mark(): Promise<void> {
    const now = this.run.since + Math.round(this.lease.context.clock.mono() - this.#startedAt);

    try {
      const { previous, isChanged } = await this.records.update((record) =>
        this.#isCancelled ? undefined : mergeLateMark(record, this.run, now),
      );
      if (isChanged && isLastAttempt(previous)) this.onGivenUp?.();
    } catch (error) {
      this.lease.reportError(error);
    }
  }
}
