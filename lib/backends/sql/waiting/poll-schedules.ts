import { systemClock } from '../../../core/time/clock.js';
import { ExpiringMap } from '../../../core/time/expiring-map.js';
import { PollSchedule } from './poll-schedule.js';

/** Long enough for the attempt that lies between two parts of a wait. */
const KEEP_MS = 10_000;
/** A shorter wait has hardly slowed down. Its schedule is not stored, so that short waits leave nothing behind. */
const MIN_WAIT_MS = 1_000;

/**
 * Keeps a waiter's poll intervals across the parts of its wait. The core interrupts a wait several times per lease to
 * make an attempt, and then calls `freed()` again, which starts the next part. A new schedule for each part would start
 * again with the shortest interval.
 */
export class PollSchedules {
  readonly #interrupted = new ExpiringMap<PollSchedule>();

  /** Runs one part of the wait that began at `since`. `signal` interrupts that part. */
  async use(
    key: string,
    since: number,
    signal: AbortSignal,
    wait: (schedule: PollSchedule) => Promise<void>,
  ): Promise<void> {
    const id = `${String(since)} ${key}`;
    const schedule = this.#interrupted.take(id) ?? new PollSchedule(since);

    // The next part can begin before this one has finished its last poll.
    const keep = (): void => {
      const now = systemClock.mono();
      if (now - since >= MIN_WAIT_MS) this.#interrupted.set(id, schedule, now + KEEP_MS);
    };

    signal.addEventListener('abort', keep);

    try {
      await wait(schedule);
    } finally {
      signal.removeEventListener('abort', keep);
    }
  }
}
