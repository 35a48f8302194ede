import { systemClock } from '../../../core/time/clock.js';
import { jittered, sleep } from '../../../core/time/retry.js';
import { ExpiringMap } from '../../../core/time/expiring-map.js';

/** How long a process may keep reacquiring a key before it pauses to give polling processes a chance. */
const MAX_STREAK_MS = 25;
const PAUSE_MS = 5;

/** A period in which this process held a key with hardly any interruption, in monotonic ms. */
interface Streak {
  readonly since: number;
  readonly until: number;
}

/**
 * Keeps one process from starving the others. A quorum has no queue, and the process that has just released a key is
 * the fastest to acquire it again. A process that has held a key for a while therefore pauses briefly before its next
 * attempt.
 */
export class FairnessDelay {
  readonly #streaks = new ExpiringMap<Streak>();

  recordRelease(key: string, grantedAt: number): void {
    const until = systemClock.mono();
    const previous = this.#streaks.get(key);
    const since = previous && grantedAt - previous.until < PAUSE_MS ? previous.since : grantedAt;
    // The entry may expire during the next hold. That is harmless: such a hold exceeds MAX_STREAK_MS on its own.
    this.#streaks.set(key, { since, until }, until + MAX_STREAK_MS + PAUSE_MS);
  }

  async waitIfDue(key: string): Promise<void> {
    const streak = this.#streaks.get(key);
    if (streak === undefined || streak.until - streak.since < MAX_STREAK_MS) return;
    this.#streaks.take(key);
    const remainingMs = streak.until + jittered(PAUSE_MS) - systemClock.mono();
    // Timers truncate fractions of a millisecond.
    if (remainingMs > 0) await sleep(Math.ceil(remainingMs), { keepAlive: true });
  }
}
