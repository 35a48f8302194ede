import { systemClock } from '../../../core/util/clock.js';
import { jittered, sleep } from '../../../core/util/retry.js';
import { ExpiringMap } from '../../../core/util/expiring-map.js';

/** How long a process may go on taking a key before others, who look only now and then, have a chance. */
const TENURE_MS = 25;
const PAUSE_MS = 5;

interface Tenure {
  readonly since: number;
  readonly until: number;
}

/**
 * Independent servers know no common queue, and who has just released a key is quickest to ask for it again. So a process
 * that has had a key to itself for a while leaves it alone for a moment.
 */
export class FairnessDelay {
  readonly #tenures = new ExpiringMap<Tenure>();

  recordRelease(key: string, grantedAt: number): void {
    const until = systemClock.mono();
    const before = this.#tenures.get(key);
    const since = before && grantedAt - before.until < PAUSE_MS ? before.since : grantedAt;
    // A hold that continues this tenure and ends after the entry has expired is longer than TENURE_MS by itself.
    this.#tenures.set(key, { since, until }, until + TENURE_MS + PAUSE_MS);
  }

  async waitIfDue(key: string): Promise<void> {
    const tenure = this.#tenures.get(key);
    if (tenure === undefined || tenure.until - tenure.since < TENURE_MS) return;
    this.#tenures.take(key);
    const left = tenure.until + jittered(PAUSE_MS) - systemClock.mono();
    // Timers truncate fractions of a millisecond.
    if (left > 0) await sleep(Math.ceil(left), { keepAlive: true });
  }
}
