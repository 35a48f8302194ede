import { isBusy } from '../../../lib/core/contract/backend.js';
import type { Call } from '../../unit/core/support/faulty-store.js';

/** With more possible states than this, the key's state counts as unknown for the rest of the run. */
const MAX_STATES = 16;

type Reply = 'granted' | 'busy' | true | false;

/** One possible state of a key in the backend. */
interface World {
  /** Undefined if the key is free, or was released but stays blocked for `keepMs`. */
  readonly owner: string | undefined;
  /** When the key becomes free, by the backend's clock. */
  readonly until: number;
  /** The expected replies to the calls that have arrived and whose replies are still in flight. */
  readonly owed: readonly (readonly [Call, Reply])[];
}

const FREE: World = { owner: undefined, until: -Infinity, owed: [] };

/**
 * The states that one key can be in, given all calls observed so far. A call with an unknown outcome splits each state
 * in two: applied and not applied. Each reply eliminates the states that would have produced another reply. If no state
 * remains, the backend has violated its contract.
 */
export class Worlds {
  #worlds: readonly World[] = [FREE];
  #isUnknown = false;
  #lastTaken = -Infinity;

  /** Applies a call that has reached the backend, and records the expected reply. */
  arrives(call: Call, now: number): void {
    this.#setStates(
      this.#worlds.map((world) => applyAndExpectReply(call, world, now)),
      now,
    );
  }

  /** Records a call that may or may not have been applied. */
  mayArrive(call: Call, now: number): void {
    this.#setStates(
      this.#worlds.flatMap((world) => [world, { ...apply(call, world, now).world, owed: world.owed }]),
      now,
    );
  }

  /** Eliminates the states that contradict the reply. Returns false if no state allows it. */
  answered(call: Call, answer: unknown): boolean {
    if (this.#isUnknown || !hasCheckedReply(call)) return true;
    const verdict = classifyReply(answer);
    const remaining = this.#worlds.filter((world) =>
      world.owed.some(([pending, expected]) => pending === call && expected === verdict),
    );
    if (remaining.length === 0) return false;
    this.#worlds = distinct(
      remaining.map((world) => ({ ...world, owed: world.owed.filter(([pending]) => pending !== call) })),
    );
    return true;
  }

  /** Records that the key was deleted from outside. A key that is only blocked for `keepMs` stays blocked. */
  deleted(now: number): void {
    const afterDeletion = (world: World): World => (world.owner === undefined ? world : { ...FREE, owed: world.owed });
    this.#setStates(this.#worlds.map(afterDeletion), now);
  }

  /** Whether the key may have been held at any time between `then` and now. */
  mayBeTakenSince(then: number): boolean {
    return this.#isUnknown || this.#lastTaken >= then || this.#worlds.some(({ until }) => until > then);
  }

  mayBelongTo(owner: string, now: number): boolean {
    return this.#isUnknown || this.#worlds.some((world) => world.owner === owner && world.until > now);
  }

  /** Returns the owner that holds the key in every possible state, if there is one. */
  ownerFor(now: number): string | undefined {
    const [first, ...others] = this.#worlds;
    if (!first || others.some(({ owner }) => owner !== first.owner)) return undefined;
    return this.#worlds.every(({ until }) => until > now) ? first.owner : undefined;
  }

  #setStates(worlds: readonly World[], now: number): void {
    for (const { until } of this.#worlds) this.#lastTaken = Math.max(this.#lastTaken, Math.min(until, now));
    this.#worlds = distinct(worlds.map((world) => (world.until > now ? world : { ...FREE, owed: world.owed })));
    this.#isUnknown ||= this.#worlds.length > MAX_STATES;
    if (this.#isUnknown) this.#worlds = [];
  }
}

/** Returns the next state and the reply that the `LockBackend` contract requires for a call. */
function apply(call: Call, world: World, now: number): { world: World; verdict: Reply } {
  const isTaken = now < world.until;
  const isOurs = isTaken && world.owner !== undefined && world.owner === call.owner;
  switch (call.operation) {
    case 'acquire':
      if (isTaken) return { world, verdict: isOurs ? 'granted' : 'busy' };
      return { world: { ...world, owner: call.owner, until: now + (call.leaseMs ?? 0) }, verdict: 'granted' };
    case 'renew':
      return { world: isOurs ? { ...world, until: now + (call.leaseMs ?? 0) } : world, verdict: isOurs };
    case 'release':
    case 'abandon':
      return {
        world: isOurs ? { ...world, owner: undefined, until: now + (call.keepMs ?? 0) } : world,
        verdict: isOurs,
      };
    default:
      return { world, verdict: true };
  }
}

function applyAndExpectReply(call: Call, world: World, now: number): World {
  const applied = apply(call, world, now);
  return hasCheckedReply(call) ? { ...applied.world, owed: [...world.owed, [call, applied.verdict]] } : applied.world;
}

/** Only these operations have a reply that depends on the key's state. */
function hasCheckedReply({ operation }: Call): boolean {
  return operation === 'acquire' || operation === 'renew' || operation === 'release';
}

function classifyReply(answer: unknown): Reply {
  if (typeof answer === 'object' && answer !== null) return isBusy(answer) ? 'busy' : 'granted';
  return answer !== false;
}

function distinct(worlds: readonly World[]): readonly World[] {
  if (worlds.length === 1) return worlds;
  const isEqual = (a: World, b: World): boolean =>
    a.owner === b.owner &&
    a.until === b.until &&
    a.owed.length === b.owed.length &&
    a.owed.every(([call, verdict], i) => call === b.owed[i]?.[0] && verdict === b.owed[i][1]);
  return worlds.filter((world, i) => !worlds.slice(0, i).some((before) => isEqual(before, world)));
}
