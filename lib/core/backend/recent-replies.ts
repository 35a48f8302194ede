/** Replies are recorded in groups of this length, so that a busy process keeps only a few records. */
const GROUP_MS = 50;

interface ReplyGroup {
  readonly firstReplyAt: number;
  lastReplyAt: number;
  /** When the oldest of the answered requests was sent. */
  oldestSentAt: number;
}

/**
 * Records how old the requests were that a backend has answered in the last `windowMs`. `OutageDetector` uses that to
 * tell a request that is only queued behind older ones from a request that the backend does not answer.
 */
export class RecentReplies {
  /** Newest first. */
  readonly #groups: ReplyGroup[] = [];

  constructor(private readonly windowMs: number) {}

  /** Records a reply to a request that was sent at `sentAt`. */
  add(sentAt: number, now: number): void {
    const group = this.#groups[0];

    if (group && now - group.firstReplyAt < GROUP_MS) {
      group.lastReplyAt = now;
      group.oldestSentAt = Math.min(group.oldestSentAt, sentAt);
      return;
    }

    this.#groups.unshift({ firstReplyAt: now, lastReplyAt: now, oldestSentAt: sentAt });
    // The window can begin in the middle of a group, so it covers one more.
    const maxGroups = this.windowMs / GROUP_MS + 1;
    if (this.#groups.length > maxGroups) this.#groups.pop();
  }

  /** Whether a recent reply has answered a request that was sent at `time` or earlier. */
  hasReplyToRequestSentBy(time: number, now: number): boolean {
    const windowStart = now - this.windowMs;
    return this.#groups.some(({ lastReplyAt, oldestSentAt }) => lastReplyAt > windowStart && oldestSentAt <= time);
  }
}
