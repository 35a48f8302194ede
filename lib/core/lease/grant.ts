/*
 * The rules for accepting a grant from the backend. A grant can be "provisional": the backend has reserved the key only
 * briefly, because the waiter may have died. `AcquireLoop` renews such a grant to the full lease before any work
 * starts.
 */

import type { Hold } from '../contract/backend.js';

/** A grant that the backend has confirmed for the full lease. */
export interface ConfirmedGrant {
  readonly hold: Hold;
  /** Replaces `hold.deadline`, which is out of date once a provisional grant has been renewed. */
  readonly deadline: number;
}

/** Whether the backend has granted less than the requested lease, and expects a renewal. */
export function isProvisional(hold: Hold, leaseMs: number): boolean {
  return hold.renew !== undefined && (hold.renewal !== undefined || (hold.grantedMs ?? leaseMs) < leaseMs);
}

/**
 * The length of a confirmed hold in ms. A hold without `renew` lasts as long as a session, whatever lease was
 * requested.
 */
export function getHoldLengthMs(hold: Hold, leaseMs: number): number {
  return hold.renew ? leaseMs : (hold.grantedMs ?? leaseMs);
}

/** Whether at least half of the lease remains before its deadline. A callback may start only if this is true. */
export function hasHalfLeft(deadline: number, lengthMs: number, now: number): boolean {
  return deadline - now >= lengthMs / 2;
}
