import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
  marginMs,
  type Wish,
} from 'nestjs-locked/core';
import type { StoreEvent } from '../history/event.js';
import { type Recorder, sharedMs } from '../history/recorder.js';
import type { DecisionClock } from './decision.clock.js';

/** When a hold ends, and when its holder is told at the latest, in monotonic ms. */
interface Bounds {
  readonly deadline: number;
  readonly safeUntil: number;
}

/** A hold of this process, also when it is over. */
interface RecordedHold {
  readonly owner: string;
  readonly first: bigint;
  readonly count: number;
  bounds(): Bounds;
}

/** Of one key that this process remembers. */
const MOST_HOLDS = 8;

/** A backend that writes down what is asked of it, and knows when the holds of this process end. */
export class RecordingBackend implements LockBackend {
  readonly name: string;
  readonly waits: boolean;
  readonly shares: boolean;
  readonly keepsPlaces: (leaseMs: number) => boolean;
  readonly maxTurns: number;
  readonly hasTimeouts: boolean;
  readonly freed?: NonNullable<LockBackend['freed']>;
  /** By key. */
  readonly #holds = new Map<string, RecordedHold[]>();

  constructor(
    private readonly real: LockBackend,
    private readonly recorder: Recorder,
    private readonly clock: DecisionClock,
  ) {
    this.name = real.name;
    this.waits = real.waits;
    this.shares = real.shares ?? false;
    this.keepsPlaces = (leaseMs) => real.keepsPlaces?.(leaseMs) ?? false;
    this.maxTurns = real.maxTurns;
    this.hasTimeouts = real.hasTimeouts ?? false;
    const { freed } = real;
    if (freed) this.freed = (...wait) => freed.apply(real, wait);
  }

  /** The hold that a token is of. Some stores give the same tokens to all who share a key: then it is the one that lasts longest. */
  holdOf(key: string, token: bigint): RecordedHold {
    const ofToken = this.#holds.get(key)?.filter(({ first, count }) => token >= first && token < first + BigInt(count));
    const hold = ofToken?.at(-1);
    if (!ofToken || !hold) throw new Error(`Nothing holds ${key}.`);
    const latest = (): Bounds =>
      ofToken.map(({ bounds }) => bounds()).reduce((a, b) => (b.deadline > a.deadline ? b : a));
    return ofToken.length === 1 ? hold : { ...hold, bounds: latest };
  }

  #keep(key: string, hold: RecordedHold): void {
    this.#holds.set(key, [...(this.#holds.get(key) ?? []).slice(-MOST_HOLDS), hold]);
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner, leaseMs } = request;
    const answer = await this.#record(
      'grant',
      key,
      owner,
      () => this.real.acquire(request),
      (hold) => (isBusy(hold) ? undefined : { ...boundsOf(hold, leaseMs), leaseMs: fullLeaseMs(hold, leaseMs) }),
    );
    if (isBusy(answer)) return answer;
    return this.#recorded(answer, key, owner, leaseMs);
  }

  abandon(key: string, owner: string, wish?: Wish): Promise<void> {
    return this.#record(
      'abandon',
      key,
      owner,
      () => this.real.abandon(key, owner, wish),
      () => undefined,
    );
  }

  ping(): Promise<void> {
    return this.real.ping();
  }

  async close(): Promise<void> {
    await this.real.close?.();
  }

  #recorded(hold: Hold, key: string, owner: string, leaseMs: number): Hold {
    let bounds = boundsOf(hold, leaseMs);
    const { first, count, grantedMs } = hold;
    const release: Hold['release'] = (how) =>
      this.#record(
        'give-back',
        key,
        owner,
        () => hold.release(how),
        () => undefined,
      );
    const admits = hold.admits && ((): Promise<boolean> => hold.admits!());
    const granted = { first, count, release, ...(grantedMs !== undefined && { grantedMs }), ...(admits && { admits }) };
    if (!hold.renew) {
      this.#keep(key, { ...{ owner, first, count }, bounds: () => boundsOf(hold, leaseMs) });
      return {
        ...granted,
        get deadline() {
          return hold.deadline;
        },
        get isLost() {
          return hold.isLost ?? false;
        },
        watch: (watcher) => hold.watch?.(watcher),
      };
    }
    this.#keep(key, { ...{ owner, first, count }, bounds: () => bounds });
    const renewing = async (length: number, renew: () => Promise<number | false>): Promise<number | false> => {
      const until = await this.#record('renew', key, owner, renew, (answer) =>
        answer === false ? undefined : safely(answer, length),
      );
      if (until !== false && until > bounds.deadline) bounds = safely(until, length);
      return until;
    };
    const { renewal } = hold;
    return {
      ...granted,
      deadline: hold.deadline,
      ...(renewal && { renewal: renewing(leaseMs, () => renewal) }),
      renew: (length) => renewing(length, () => hold.renew!(length)),
    };
  }

  async #record<T>(
    what: StoreEvent['what'],
    key: string,
    owner: string,
    ask: () => Promise<T>,
    boundsAfter: (answer: T) => (Bounds & { readonly leaseMs?: number }) | undefined,
  ): Promise<T> {
    const event = { op: 'store', what, key, owner } as const;
    const decidedAt = sharedMs(this.clock.decidedAt);
    this.recorder.add({ ...event, phase: 'invoke', ...(what === 'renew' && { decidedAt }) });
    try {
      const answer = await ask();
      const bounds = boundsAfter(answer);
      const isNo = answer === false || (typeof answer === 'object' && answer !== null && 'busy' in answer);
      this.recorder.add({
        ...{ ...event, phase: isNo ? 'no' : 'ok' },
        ...(bounds && { ...bounds, deadline: sharedMs(bounds.deadline), safeUntil: sharedMs(bounds.safeUntil) }),
      });
      return answer;
    } catch (error) {
      this.recorder.add({ ...event, phase: 'fail' });
      throw error;
    }
  }
}

/** A hold that cannot be renewed lasts as long as its session, whatever lease was requested. */
function fullLeaseMs(hold: Hold, requestedMs: number): number {
  return hold.renew ? requestedMs : (hold.grantedMs ?? requestedMs);
}

function safely(deadline: number, lengthMs: number): Bounds {
  // oxlint-disable-next-line typescript/no-deprecated -- the harness checks the margin of the built package
  return { deadline, safeUntil: deadline - marginMs(lengthMs) };
}

/** A short grant has less time until its first renewal, a session a length of its own. */
function boundsOf({ deadline, grantedMs, renew }: Hold, leaseMs: number): Bounds {
  const lengthMs = grantedMs ?? leaseMs;
  return safely(deadline, renew ? Math.min(lengthMs, leaseMs) : lengthMs);
}
