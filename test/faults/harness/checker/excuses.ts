import type { HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';
import type { Span } from './holds.js';
import type { Violation } from './rule.js';

/** What an excuse goes by. */
export interface Past {
  /** When something was done to the store. */
  readonly strikes: readonly Span[];
  readonly leaseMs: number;
}

/** Whether a violation is one that no library can avoid on this kind of store under this fault, and nothing else. */
export type Excuse = (violation: Violation, past: Past) => boolean;

/**
 * Of two who hold a key, one was granted it before the store forgot that, the other one afterwards, with a larger token,
 * and the first one hears of it before the lease ends that it had by then. Until then it may even go from turn to turn,
 * so that tokens are told in another order than that in which the store gave them.
 */
export const forgottenLease: Excuse = ({ rule, between }, { strikes, leaseMs }) => {
  if (!between || (rule !== 'overlap' && rule !== 'tokens')) return false;
  const [older, newer] = inOrderOfTokens(between);
  if (older.token !== undefined && older.token === newer.token) return false;
  return strikes.some(
    ({ from, until }) =>
      older.grant.from <= until &&
      newer.grant.until >= from &&
      older.grant.from <= newer.grant.until &&
      older.until <= until + leaseMs,
  );
};

/**
 * A server that has lost everything counts from the beginning: tokens of before and of afterwards have no order, and a fence
 * cannot tell two holders apart whose tokens are one number.
 */
export const countedAnew: Excuse = ({ rule, between }, { strikes }) => {
  if (rule === 'register') return strikes.length > 0;
  if (!between || rule !== 'tokens') return false;
  const [before, claim] = between;
  return strikes.some(({ from, until }) => before.grant.from <= until && claim.grant.until >= from);
};

/** Where there are none, as they were told. */
function inOrderOfTokens([before, claim]: readonly [Claim, Claim]): readonly [older: Claim, newer: Claim] {
  const isTurned = before.token !== undefined && claim.token !== undefined && claim.token < before.token;
  return isTurned ? [claim, before] : [before, claim];
}

/** Collects what was done to the store. */
export class Strikes {
  readonly all: Span[] = [];

  see(event: HistoryEvent): void {
    if (event.op === 'strike') this.all.push({ from: event.t - event.ms, until: event.t });
  }
}
