import { OPERATION_TIMEOUT_MS } from './operation-timeout.js';
import type { HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';
import type { Span } from './grant-times.js';
import type { Violation } from './rule.js';

/** The facts about a run that an excuse can use. */
export interface RunFacts {
  /** The intervals in which the harness disrupted the backend. */
  readonly disruptions: readonly Span[];
  readonly leaseMs: number;
}

/** Returns true only for a violation within a known limit of this backend under this fault. */
export type Excuse = (violation: Violation, past: RunFacts) => boolean;

/**
 * The backend dropped a lease early. The older hold was granted before the disruption, and its claim ends within one
 * lease of it. The newer hold was granted after the disruption and has a larger token.
 *
 * Until the old holder notices the loss, it can still hand the lock over locally. Callers may therefore receive tokens
 * in a different order than the backend issued them.
 */
export const droppedLease: Excuse = ({ rule, between }, { disruptions, leaseMs }) => {
  if (!between || (rule !== 'overlap' && rule !== 'tokens')) return false;
  const [older, newer] = sortByToken(between);
  if (older.token !== undefined && older.token === newer.token) return false;
  return disruptions.some(
    ({ from, until }) =>
      older.grant.from <= until &&
      newer.grant.until >= from &&
      older.grant.from <= newer.grant.until &&
      older.until <= until + leaseMs,
  );
};

/**
 * The server lost its data and restarted its token counter. Tokens from before and after the restart have no order, and
 * the fencing check cannot distinguish two holders with the same token.
 */
export const tokenReset: Excuse = ({ rule, between }, { disruptions }) => {
  if (rule === 'register') return disruptions.length > 0;
  if (!between || rule !== 'tokens') return false;
  const [before, claim] = between;
  return disruptions.some(({ from, until }) => before.grant.from <= until && claim.grant.until >= from);
};

/**
 * On a compare-and-swap backend, a renewal that conflicts with the writes of waiters takes several round trips, so a
 * slow network can cost a healthy holder its lease. The holder must still be notified in time.
 */
export const slowRenewal: Excuse = ({ rule }) => rule === 'loss';

/**
 * On a compare-and-swap backend, a write that times out is followed by a read. The two operations of a call with
 * `wait: 0` can therefore take four timeouts.
 */
export const slowAttempt: Excuse = ({ triedMs = Infinity }) => triedMs <= 4 * OPERATION_TIMEOUT_MS;

/** Sorts two claims by token. Keeps their order if a token is missing. */
function sortByToken([before, claim]: readonly [Claim, Claim]): readonly [older: Claim, newer: Claim] {
  const isReversed = before.token !== undefined && claim.token !== undefined && claim.token < before.token;
  return isReversed ? [claim, before] : [before, claim];
}

/** Collects the intervals in which the harness disrupted the backend. */
export class Disruptions {
  readonly all: Span[] = [];

  observe(event: HistoryEvent): void {
    if (event.op === 'disruption') this.all.push({ from: event.t - event.ms, until: event.t });
  }
}
