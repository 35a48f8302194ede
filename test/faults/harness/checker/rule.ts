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
  | 'trouble'
  | 'errors'
  | 'blocking'
  | 'renewals'
  | 'signal'
  | 'assert'
  | 'half-lease'
  | 'loss'
  | 'stalls'
  | 'void';

export interface Violation {
  readonly rule: RuleName;
  readonly what: string;
  /** Which claims do not agree with each other, in the order in which they were told. */
  readonly between?: readonly [Claim, Claim];
}

/** Sees a history once, in the order of time, and then tells what broke it. */
export interface Rule {
  see(event: HistoryEvent): void;
  violations(): Violation[];
}
