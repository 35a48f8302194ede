import { isBusy } from '../../../lib/core/contract/backend.js';
import type { Call } from '../../unit/core/support/faulty-store.js';

/** More than these, and nothing is known any more. */
const MOST_WORLDS = 16;

type Verdict = 'granted' | 'busy' | true | false;

/** What may be true of one key at the store. */
interface World {
  /** Nobody owns a key that is merely kept. */
  readonly owner: string | undefined;
  /** From then on it is free, by the store's clock. */
  readonly until: number;
  /** What the calls will be answered that have arrived and are not answered yet. */
  readonly owed: readonly (readonly [Call, Verdict])[];
}

const FRESH: World = { owner: undefined, until: -Infinity, owed: [] };

/**
 * What may be true of one key, by all that has been seen of it: where it is unknown whether a call was applied, it is both.
 * Each answer rules out the worlds that would have answered otherwise; if none is left, the store has broken its rules.
 */
export class Worlds {
  #worlds: readonly World[] = [FRESH];
  #isUnknown = false;
  #lastTaken = -Infinity;

  /** A call arrives, and will be answered. */
  arrives(call: Call, now: number): void {
    this.#become(
      this.#worlds.map((world) => answering(call, world, now)),
      now,
    );
  }

  /** A call arrives or not: nobody will know. */
  mayArrive(call: Call, now: number): void {
    this.#become(
      this.#worlds.flatMap((world) => [world, { ...apply(call, world, now).world, owed: world.owed }]),
      now,
    );
  }

  /** @returns whether that answer is allowed */
  answered(call: Call, answer: unknown): boolean {
    if (this.#isUnknown || !isJudged(call)) return true;
    const verdict = verdictOf(answer);
    const left = this.#worlds.filter((world) => world.owed.some(([owed, due]) => owed === call && due === verdict));
    if (left.length === 0) return false;
    this.#worlds = distinct(left.map((world) => ({ ...world, owed: world.owed.filter(([owed]) => owed !== call) })));
    return true;
  }

  /** Somebody takes the key from its owner behind everybody's back; one that is merely kept stays so. */
  deleted(now: number): void {
    const taken = (world: World): World => (world.owner === undefined ? world : { ...FRESH, owed: world.owed });
    this.#become(this.#worlds.map(taken), now);
  }

  /** Whether somebody may have had the key at some moment from then until now. */
  mayBeTakenSince(then: number): boolean {
    return this.#isUnknown || this.#lastTaken >= then || this.#worlds.some(({ until }) => until > then);
  }

  /** Whether that owner may have the key. */
  mayBelongTo(owner: string, now: number): boolean {
    return this.#isUnknown || this.#worlds.some((world) => world.owner === owner && world.until > now);
  }

  /** Who has the key without any doubt. */
  ownerFor(now: number): string | undefined {
    const [first, ...others] = this.#worlds;
    if (!first || others.some(({ owner }) => owner !== first.owner)) return undefined;
    return this.#worlds.every(({ until }) => until > now) ? first.owner : undefined;
  }

  #become(worlds: readonly World[], now: number): void {
    for (const { until } of this.#worlds) this.#lastTaken = Math.max(this.#lastTaken, Math.min(until, now));
    this.#worlds = distinct(worlds.map((world) => (world.until > now ? world : { ...FRESH, owed: world.owed })));
    this.#isUnknown ||= this.#worlds.length > MOST_WORLDS;
    if (this.#isUnknown) this.#worlds = [];
  }
}

/** What the rules of the seam make of a call. */
function apply(call: Call, world: World, now: number): { world: World; verdict: Verdict } {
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

function answering(call: Call, world: World, now: number): World {
  const applied = apply(call, world, now);
  return isJudged(call) ? { ...applied.world, owed: [...world.owed, [call, applied.verdict]] } : applied.world;
}

/** An abandon answers nothing. */
function isJudged({ operation }: Call): boolean {
  return operation === 'acquire' || operation === 'renew' || operation === 'release';
}

function verdictOf(answer: unknown): Verdict {
  if (typeof answer === 'object' && answer !== null) return isBusy(answer) ? 'busy' : 'granted';
  return answer !== false;
}

function distinct(worlds: readonly World[]): readonly World[] {
  if (worlds.length === 1) return worlds;
  const same = (a: World, b: World): boolean =>
    a.owner === b.owner &&
    a.until === b.until &&
    a.owed.length === b.owed.length &&
    a.owed.every(([call, verdict], i) => call === b.owed[i]?.[0] && verdict === b.owed[i][1]);
  return worlds.filter((world, i) => !worlds.slice(0, i).some((before) => same(before, world)));
}
