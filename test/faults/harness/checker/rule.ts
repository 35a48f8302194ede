import type { HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';

export type RuleName =
  | 'overlap'
  | 'tokens'
  | 'owners'
  | 'register'
  | 'waiting'
  | 'recovery'
  | 'residue'
  | 'unexpected'
  | 'errors'
  | 'blocking'
  | 'renewals'
  | 'signal'
  | 'assert'
  | 'half-lease'
  | 'loss'
  | 'revoke'
  | 'stalls'
  | 'coverage';

export interface Violation {
  readonly rule: RuleName;
  readonly description: string;
  /** The two conflicting claims, in the order in which their callers received them. */
  readonly between?: readonly [Claim, Claim];
  /** How long a late call with `wait: 0` took, without the tolerance and the delays of its event loop. */
  readonly triedMs?: number;
}

/** Observes each event of a history once, in time order, and then reports the violations. */
export interface Rule {
  observe(event: HistoryEvent): void;
  violations(): Violation[];
}
