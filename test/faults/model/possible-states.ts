import { isBusy } from '../../../lib/core/contract/backend.js';
import type { Call } from '../../support/core/faulty-backend.js';

/** With more possible states than this, the key's state counts as unknown for the rest of the run. */
const MAX_STATES = 16;

type Reply = 'granted' | 'busy' | true | false;

/** One possible state of a key in the backend. */
interface KeyState {
  /** Undefined if the key is free, or was released but stays blocked for `keepMs`. */
  readonly owner: string | undefined;
  /** When the key becomes free, by the backend's clock. */
  readonly until: number;
  /** The expected replies to the calls that have arrived and whose replies are still in flight. */
  readonly expectedReplies: readonly (readonly [Call, Reply])[];
}

const FREE: KeyState = { owner: undefined, until: -Infinity, expectedReplies: [] };

/**
 * The states that one key can be in, given all calls observed so far. A call with an unknown outcome splits each state
 * in two: applied and not applied. Each reply eliminates the states that would have produced another reply. If no state
 * remains, the backend has violated its contract.
 */
export class PossibleStates {
  #states: readonly KeyState[] = [FREE];
  #isUnknown = false;
  #lastTaken = -Infinity;

  /** Applies a call that has reached the backend, and records the expected reply. */
  onApplied(call: Call, now: number): void {
    this.#setStates(
      this.#states.map((state) => applyAndExpectReply(call, state, now)),
      now,
    );
  }

  /** Records a call that may or may not have been applied. */
  onUnknownOutcome(call: Call, now: number): void {
    this.#setStates(
      this.#states.flatMap((state) => [
        state,
        { ...apply(call, state, now).state, expectedReplies: state.expectedReplies },
      ]),
      now,
    );
  }

  /** Eliminates the states that contradict the reply. Returns false if no state allows it. */
  onReply(call: Call, rawReply: unknown): boolean {
    if (this.#isUnknown || !hasCheckedReply(call)) return true;
    const reply = classifyReply(rawReply);
    const remaining = this.#states.filter((state) =>
      state.expectedReplies.some(([pending, expected]) => pending === call && expected === reply),
    );
    if (remaining.length === 0) return false;
    this.#states = distinct(
      remaining.map((state) => ({
        ...state,
        expectedReplies: state.expectedReplies.filter(([pending]) => pending !== call),
      })),
    );
    return true;
  }

  /** Records that the key was deleted from outside. A key that is only blocked for `keepMs` stays blocked. */
  onDeleted(now: number): void {
    const afterDeletion = (state: KeyState): KeyState =>
      state.owner === undefined ? state : { ...FREE, expectedReplies: state.expectedReplies };
    this.#setStates(this.#states.map(afterDeletion), now);
  }

  /** Whether the key may have been held at any time between `since` and now. */
  mayBeTakenSince(since: number): boolean {
    return this.#isUnknown || this.#lastTaken >= since || this.#states.some(({ until }) => until > since);
  }

  mayBelongTo(owner: string, now: number): boolean {
    return this.#isUnknown || this.#states.some((state) => state.owner === owner && state.until > now);
  }

  /** Returns the owner that holds the key in every possible state, if there is one. */
  getCertainOwner(now: number): string | undefined {
    const [first, ...others] = this.#states;
    if (!first || others.some(({ owner }) => owner !== first.owner)) return undefined;
    return this.#states.every(({ until }) => until > now) ? first.owner : undefined;
  }

  #setStates(states: readonly KeyState[], now: number): void {
    for (const { until } of this.#states) this.#lastTaken = Math.max(this.#lastTaken, Math.min(until, now));
    this.#states = distinct(
      states.map((state) => (state.until > now ? state : { ...FREE, expectedReplies: state.expectedReplies })),
    );
    this.#isUnknown ||= this.#states.length > MAX_STATES;
    if (this.#isUnknown) this.#states = [];
  }
}

/** Returns the next state and the reply that the `LockBackend` contract requires for a call. */
function apply(call: Call, state: KeyState, now: number): { state: KeyState; reply: Reply } {
  const isTaken = now < state.until;
  const isOurs = isTaken && state.owner !== undefined && state.owner === call.owner;
  switch (call.operation) {
    case 'acquire':
      if (isTaken) return { state, reply: isOurs ? 'granted' : 'busy' };
      return { state: { ...state, owner: call.owner, until: now + (call.leaseMs ?? 0) }, reply: 'granted' };
    case 'renew':
      return { state: isOurs ? { ...state, until: now + (call.leaseMs ?? 0) } : state, reply: isOurs };
    case 'release':
    case 'abandon':
      return {
        state: isOurs ? { ...state, owner: undefined, until: now + (call.keepMs ?? 0) } : state,
        reply: isOurs,
      };
    default:
      return { state, reply: true };
  }
}

function applyAndExpectReply(call: Call, state: KeyState, now: number): KeyState {
  const applied = apply(call, state, now);
  return hasCheckedReply(call)
    ? { ...applied.state, expectedReplies: [...state.expectedReplies, [call, applied.reply]] }
    : applied.state;
}

/** Only these operations have a reply that depends on the key's state. */
function hasCheckedReply({ operation }: Call): boolean {
  return operation === 'acquire' || operation === 'renew' || operation === 'release';
}

function classifyReply(rawReply: unknown): Reply {
  if (typeof rawReply === 'object' && rawReply !== null) return isBusy(rawReply) ? 'busy' : 'granted';
  return rawReply !== false;
}

function distinct(states: readonly KeyState[]): readonly KeyState[] {
  if (states.length === 1) return states;
  const isEqual = (a: KeyState, b: KeyState): boolean =>
    a.owner === b.owner &&
    a.until === b.until &&
    a.expectedReplies.length === b.expectedReplies.length &&
    a.expectedReplies.every(
      ([call, reply], i) => call === b.expectedReplies[i]?.[0] && reply === b.expectedReplies[i][1],
    );
  return states.filter((state, i) => !states.slice(0, i).some((before) => isEqual(before, state)));
}
