import type { Happening, HistoryEvent, StoreEvent } from '../history/event.js';
import { check, type Conditions, type Verdict } from './check.js';
import type { RuleName } from './rule.js';

export const LEASE_MS = 300;

/** Events of several processes, each at its moment, in ms. */
export type Script = readonly (readonly [t: number, process: string, happening: Happening])[];

export function verdict(script: Script, conditions: Partial<Conditions> = {}): Verdict {
  const events: HistoryEvent[] = script.map(([t, process, happening]) => ({ t, process, ...happening }));
  return check(events, { leaseMs: LEASE_MS, ...conditions });
}

export function broken(script: Script, conditions: Partial<Conditions> = {}): RuleName[] {
  return verdict(script, conditions).violations.map(({ rule }) => rule);
}

const of = (call: string) => ({ call, key: 'k' });

export const asked = (call: string, waitMs = 0): Happening => ({ op: 'acquire', phase: 'invoke', ...of(call), waitMs });

export const granted = (
  call: string,
  token: string,
  deadline: number,
  owner?: string,
  permits?: number,
): Happening => ({
  ...{ op: 'acquire', phase: 'ok', token, deadline, owner, permits },
  ...of(call),
});

export const refused = (call: string, code = 'LOCK_BUSY'): Happening => ({
  ...{ op: 'acquire', phase: 'fail', code },
  ...of(call),
});

export const hungUp = (call: string): Happening => ({ op: 'abort', ...of(call) });

export const over = (call: string, deadline: number, safeUntil = deadline): Happening => ({
  ...{ op: 'release', phase: 'invoke', deadline, safeUntil },
  ...of(call),
});

export const released = (call: string): Happening => ({ op: 'release', phase: 'ok', ...of(call), released: true });

export const lost = (call: string, deadline: number, safeUntil = deadline): Happening => ({
  ...{ op: 'lost', reason: 'expired', deadline, safeUntil },
  ...of(call),
});

export const asserted = (call: string, askedAt: number, deadline: number, safeUntil = deadline): Happening => ({
  ...{ op: 'assert', held: true, askedAt, deadline, safeUntil },
  ...of(call),
});

export const notReleased = (call: string, code: string): Happening => ({
  ...{ op: 'release', phase: 'fail', code },
  ...of(call),
});

export const late = (ms: number, ranMs?: number, queuedMs?: number): Happening => ({
  ...{ op: 'late', ms },
  ...(ranMs !== undefined && { ranMs }),
  ...(queuedMs !== undefined && { queuedMs }),
});
export const strike = (ms = 0): Happening => ({ op: 'strike', what: 'restart', ms });
export const ended: Happening = { op: 'process', phase: 'ended' };
export const started: Happening = { op: 'process', phase: 'started' };
export const closing: Happening = { op: 'process', phase: 'closing' };
export const closed: Happening = { op: 'process', phase: 'closed' };

export const atStore = (
  what: StoreEvent['what'],
  phase: StoreEvent['phase'],
  more: Partial<StoreEvent> = {},
): Happening => ({ ...{ op: 'store', what, phase, key: 'k', owner: 'o' }, ...more });
