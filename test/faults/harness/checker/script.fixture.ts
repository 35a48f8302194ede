import type { EventData, HistoryEvent, BackendEvent } from '../history/event.js';
import { check, type Conditions, type Verdict } from './check.js';
import type { RuleName } from './rule.js';

export const LEASE_MS = 300;

/** A handwritten history. Each entry has a time in ms, a process name and an event. */
export type Script = readonly (readonly [t: number, process: string, data: EventData])[];

export function verdict(script: Script, conditions: Partial<Conditions> = {}): Verdict {
  const events: HistoryEvent[] = script.map(([t, process, data]) => ({ t, process, ...data }));
  return check(events, { leaseMs: LEASE_MS, ...conditions });
}

export function violatedRules(script: Script, conditions: Partial<Conditions> = {}): RuleName[] {
  return verdict(script, conditions).violations.map(({ rule }) => rule);
}

const callRef = (call: string) => ({ call, key: 'k' });

export const requested = (call: string, waitMs = 0): EventData => ({
  op: 'acquire',
  phase: 'invoke',
  ...callRef(call),
  waitMs,
});

export const granted = (
  call: string,
  token: string,
  deadline: number,
  owner?: string,
  permits?: number,
): EventData => ({
  ...{ op: 'acquire', phase: 'ok', token, deadline, owner, permits },
  ...callRef(call),
});

export const rejected = (call: string, code = 'LOCK_BUSY'): EventData => ({
  ...{ op: 'acquire', phase: 'fail', code },
  ...callRef(call),
});

export const aborted = (call: string): EventData => ({ op: 'abort', ...callRef(call) });

export const releasing = (call: string, deadline: number, safeUntil = deadline): EventData => ({
  ...{ op: 'release', phase: 'invoke', deadline, safeUntil },
  ...callRef(call),
});

export const released = (call: string): EventData => ({ op: 'release', phase: 'ok', ...callRef(call), released: true });

export const lost = (call: string, deadline: number, safeUntil = deadline): EventData => ({
  ...{ op: 'lost', reason: 'expired', deadline, safeUntil },
  ...callRef(call),
});

export const asserted = (call: string, calledAt: number, deadline: number, safeUntil = deadline): EventData => ({
  ...{ op: 'assert', held: true, calledAt, deadline, safeUntil },
  ...callRef(call),
});

export const releaseFailed = (call: string, code: string): EventData => ({
  ...{ op: 'release', phase: 'fail', code },
  ...callRef(call),
});

export const late = (ms: number, ranMs?: number, queuedMs?: number): EventData => ({
  ...{ op: 'late', ms },
  ...(ranMs !== undefined && { ranMs }),
  ...(queuedMs !== undefined && { queuedMs }),
});
export const disruption = (ms = 0): EventData => ({ op: 'disruption', description: 'restart', ms });
export const ended: EventData = { op: 'process', phase: 'ended' };
export const started: EventData = { op: 'process', phase: 'started' };
export const closing: EventData = { op: 'process', phase: 'closing' };
export const closed: EventData = { op: 'process', phase: 'closed' };

export const backendRequest = (
  request: BackendEvent['request'],
  phase: BackendEvent['phase'],
  overrides: Partial<BackendEvent> = {},
): EventData => ({ ...{ op: 'backend', request, phase, key: 'k', owner: 'o' }, ...overrides });
