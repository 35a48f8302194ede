import type { HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';
import type { LateSpells } from './late-spells.js';
import type { Rule, Violation } from './rule.js';

/** Timers keep whole milliseconds. */
const TIMER_MS = 1;

interface Call {
  readonly key: string;
  readonly process: string;
  readonly from: number;
  readonly waitMs: number;
  hasHungUp?: true;
  hasLost?: true;
  /** When the store was blamed. */
  blamedAt?: number;
  /** When its wait was over. */
  timedOutAt?: number;
}

/** Each error of ours says what has happened: it comes where that did, and no other one does. */
export class ErrorsRule implements Rule {
  readonly #calls = new Map<string, Call>();
  readonly #closing = new Set<string>();
  readonly #violations: Violation[] = [];

  see(event: HistoryEvent): void {
    const { process, t } = event;
    if (event.op === 'process' && event.phase === 'closing') this.#closing.add(process);
    if (!('call' in event)) return;
    if (event.op === 'acquire' && event.phase === 'invoke') {
      this.#calls.set(event.call, { key: event.key, process, from: t, waitMs: event.waitMs });
    }
    const call = this.#calls.get(event.call);
    if (!call) return;
    if (event.op === 'abort') call.hasHungUp = true;
    if (event.op === 'lost') call.hasLost = true;
    if (!('phase' in event) || event.phase !== 'fail') return;
    const { op, code } = event;
    if (code === 'LOCK_BACKEND') call.blamedAt = t;
    if (code === 'LOCK_TIMEOUT') call.timedOutAt = t;
    // Whoever has lost a lease is told so by what a release answers; it fails with nothing but the store.
    if (code !== 'LOCK_BACKEND' && (op === 'release' || !this.#hasHappened(code, call, t))) {
      this.#violations.push({ rule: 'errors', what: `${event.call}: ${op} failed with ${code}, which is not so` });
    }
  }

  violations(): Violation[] {
    return this.#violations;
  }

  /**
   * Where nothing is wrong with the store, and this machine kept no answers waiting, nobody blames it, nor waits in vain for
   * a key that nobody held, or had until a lease before.
   */
  needless(byKey: ReadonlyMap<string, readonly Claim[]>, spells: LateSpells, leaseMs: number): Violation[] {
    const found: Violation[] = [];
    for (const [id, { key, process, from, blamedAt, timedOutAt }] of this.#calls) {
      const until = blamedAt ?? timedOutAt;
      if (until === undefined || spells.stalled(process, from, until) > leaseMs / 6) continue;
      const isHeld = (claim: Claim): boolean => claim.from <= until && claim.until >= from - leaseMs;
      if (blamedAt !== undefined)
        found.push({ rule: 'errors', what: `${id} blamed the store, and nothing was wrong with it` });
      else if (!byKey.get(key)?.some(isHeld))
        found.push({ rule: 'errors', what: `${id} waited in vain for a free key` });
    }
    return found;
  }

  #hasHappened(code: string, { process, from, waitMs, hasHungUp, hasLost }: Call, t: number): boolean {
    switch (code) {
      case 'LOCK_BUSY':
        return waitMs === 0;
      case 'LOCK_TIMEOUT':
        return waitMs > 0 && t - from >= waitMs - TIMER_MS;
      case 'LOCK_ABORTED':
        return hasHungUp === true;
      case 'LOCK_LOST':
        return hasLost === true;
      case 'LOCK_SHUTDOWN':
        return this.#closing.has(process);
      default:
        return false;
    }
  }
}
