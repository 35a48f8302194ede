/*
 * Counts how often the transaction of a requeued event has failed. COMMIT can fail for good, as it does for a deferred
 * constraint, and no error code tells that for every client.
 *
 * A classic queue does not count deliveries, so a redelivery is recognised by its content. Different events can have the
 * same content. Each requeue therefore leaves one count, and each redelivery takes one.
 */

import { hash } from 'node:crypto';
import { systemClock } from '../../core/time/clock.js';
import type { AmqpMessage } from './rabbitmq.channel.js';

/** A count stays behind if another consumer gets the redelivery. */
const MEMORY_MS = 3_600_000;
const MAX_COUNTS = 10_000;

interface Count {
  readonly digest: string;
  readonly failures: number;
  readonly expiresAt: number;
}

export class FailureCounts {
  /** Both collections list the oldest count first. */
  readonly #counts = new Set<Count>();
  readonly #byDigest = new Map<string, Count[]>();

  /** Call this when the event is requeued. */
  save(message: AmqpMessage, failures: number): void {
    this.#removeExpired();
    // Evicting the oldest count would reset all counts in turn. This way, the counted events reach their limit and make room.
    if (this.#counts.size >= MAX_COUNTS) return;

    const count = { digest: getDigest(message), failures, expiresAt: systemClock.mono() + MEMORY_MS };
    this.#counts.add(count);
    this.#byDigest.getOrInsert(count.digest, []).push(count);
  }

  /** Call this when the event arrives. Returns the number of its earlier failures, and forgets it. */
  take(message: AmqpMessage): number {
    this.#removeExpired();
    if (!message.fields.redelivered || this.#counts.size === 0) return 0;
    return this.#removeOldest(getDigest(message))?.failures ?? 0;
  }

  #removeExpired(): void {
    for (const { digest, expiresAt } of this.#counts) {
      if (expiresAt > systemClock.mono()) break;
      this.#removeOldest(digest);
    }
  }

  #removeOldest(digest: string): Count | undefined {
    const counts = this.#byDigest.get(digest);
    const oldest = counts?.shift();
    if (oldest) this.#counts.delete(oldest);
    if (counts?.length === 0) this.#byDigest.delete(digest);
    return oldest;
  }
}

function getDigest({ content }: AmqpMessage): string {
  return hash('sha256', content);
}
