import { startWatchdog } from '../../../core/time/watchdog.js';
import { systemClock } from '../../../core/time/clock.js';

/** The result of the request to one server, or `undefined` while the request is pending. */
export type Vote<T> = { readonly answer: T } | { readonly failure: unknown } | undefined;

export interface VotingRules<T, V> {
  /**
   * Returns the verdict as soon as no pending vote can change it. Must return a verdict or throw once all votes are in.
   */
  readonly decide: (votes: readonly Vote<T>[]) => V | undefined;
  /** When pending votes start to count as failures, in monotonic ms. */
  readonly deadline: number;
  /** Creates the failure for a server that did not reply in time. */
  readonly timeoutError: (index: number) => unknown;
  /** After this many answers without a verdict, the remaining servers only get a short grace period. */
  readonly graceAfter?: number;
}

/** The grace period is twice the time elapsed so far, but at least this long. It never extends the deadline. */
const MIN_GRACE_MS = 25;

/** Collects votes until the outcome is decided, without waiting for the remaining servers. */
export function collectVotes<T, V>(
  requests: readonly Promise<T>[],
  { decide, deadline, timeoutError, graceAfter = Infinity }: VotingRules<T, V>,
): Promise<{ verdict: V; votes: readonly Vote<T>[] }> {
  const startedAt = systemClock.mono();
  const votes = requests.map((): Vote<T> => undefined);
  return new Promise((resolve, reject) => {
    let cancelTimeout = startWatchdog(deadline - startedAt, failPendingVotes);
    let isInGracePeriod = false;

    requests.forEach((vote, index) => {
      vote.then(
        (answer) => recordVote(index, { answer }),
        (failure: unknown) => recordVote(index, { failure }),
      );
    });

    function recordVote(index: number, vote: Vote<T>): void {
      votes[index] ??= vote;
      if (tryDecide() || isInGracePeriod || votes.filter(hasAnswer).length < graceAfter) return;
      isInGracePeriod = true;
      cancelTimeout();
      const now = systemClock.mono();
      cancelTimeout = startWatchdog(
        Math.min(deadline - now, Math.max(MIN_GRACE_MS, 2 * (now - startedAt))),
        failPendingVotes,
      );
    }

    function failPendingVotes(): void {
      votes.forEach((vote, index) => (votes[index] = vote ?? { failure: timeoutError(index) }));
      tryDecide();
    }

    function tryDecide(): boolean {
      try {
        const verdict = decide(votes);
        if (verdict === undefined) return false;
        resolve({ verdict, votes: [...votes] });
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }

      cancelTimeout();
      return true;
    }
  });
}

export function hasAnswer<T>(vote: Vote<T>): vote is { readonly answer: T } {
  return vote !== undefined && 'answer' in vote;
}

export function hasFailure<T>(vote: Vote<T>): vote is { readonly failure: unknown } {
  return vote !== undefined && 'failure' in vote;
}
