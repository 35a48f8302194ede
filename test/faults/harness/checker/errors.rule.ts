import type { HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';
import type { EventLoopDelays } from './event-loop-delays.js';
import type { Rule, Violation } from './rule.js';

/** Timers have a resolution of one millisecond, so they can fire this much too early. */
const TIMER_RESOLUTION_MS = 1;

interface Call {
  readonly key: string;
  readonly process: string;
  readonly from: number;
  readonly waitMs: number;
  wasAborted?: true;
  wasLost?: true;
  /** When the call failed with `LOCK_BACKEND`. */
  backendErrorAt?: number;
  /** When the call failed with `LOCK_TIMEOUT`. */
  timedOutAt?: number;
}

/** Every error has one of the library's codes, and the code matches its cause. */
export class ErrorsRule implements Rule {
  readonly #calls = new Map<string, Call>();
  readonly #closing = new Set<string>();
  readonly #violations: Violation[] = [];

  observe(event: HistoryEvent): void {
    const { process, t } = event;
    if (event.op === 'process' && event.phase === 'closing') this.#closing.add(process);
    if (!('call' in event)) return;
    if (event.op === 'acquire' && event.phase === 'invoke') {
      this.#calls.set(event.call, { key: event.key, process, from: t, waitMs: event.waitMs });
    }
    const call = this.#calls.get(event.call);
    if (!call) return;
    if (event.op === 'abort') call.wasAborted = true;
    if (event.op === 'lost') call.wasLost = true;
    if (!('phase' in event) || event.phase !== 'fail') return;
    const { op, code } = event;
    if (code === 'LOCK_BACKEND') call.backendErrorAt = t;
    if (code === 'LOCK_TIMEOUT') call.timedOutAt = t;
    // A release reports a lost lease in its result, so it may only fail with LOCK_BACKEND.
    if (code !== 'LOCK_BACKEND' && (op === 'release' || !this.#matchesCause(code, call, t))) {
      this.#violations.push({
        rule: 'errors',
        description: `${event.call}: ${op} failed with ${code}, which does not match what happened`,
      });
    }
  }

  violations(): Violation[] {
    return this.#violations;
  }

  /**
   * For harmless faults. Unless the machine stalled, no call may fail with `LOCK_BACKEND`, and no call may time out on
   * a key that was free from one lease before the call until the timeout.
   */
  unjustified(byKey: ReadonlyMap<string, readonly Claim[]>, delays: EventLoopDelays, leaseMs: number): Violation[] {
    const found: Violation[] = [];
    for (const [id, { key, process, from, backendErrorAt, timedOutAt }] of this.#calls) {
      const until = backendErrorAt ?? timedOutAt;
      if (until === undefined || delays.stalledMs(process, from, until) > leaseMs / 6) continue;
      const isHeld = (claim: Claim): boolean => claim.from <= until && claim.until >= from - leaseMs;
      if (backendErrorAt !== undefined)
        found.push({ rule: 'errors', description: `${id} failed with LOCK_BACKEND although the backend was healthy` });
      else if (!byKey.get(key)?.some(isHeld))
        found.push({ rule: 'errors', description: `${id} timed out although the key was free` });
    }
    return found;
  }

  #matchesCause(code: string, { process, from, waitMs, wasAborted, wasLost }: Call, t: number): boolean {
    switch (code) {
      case 'LOCK_BUSY':
        return waitMs === 0;
      case 'LOCK_TIMEOUT':
        return waitMs > 0 && t - from >= waitMs - TIMER_RESOLUTION_MS;
      case 'LOCK_ABORTED':
        return wasAborted === true;
      case 'LOCK_LOST':
        return wasLost === true;
      case 'LOCK_SHUTDOWN':
        return this.#closing.has(process);
      default:
        return false;
    }
  }
}
