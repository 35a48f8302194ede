import { MemoryBackend } from '../../../../lib/backends/memory/index.js';
import type { AcquireRequest, Busy, Hold, LockBackend, Wish } from '../../../../lib/core/contract/backend.js';
import { isBusy } from '../../../../lib/core/contract/backend.js';
import type { Clock } from '../../../../lib/core/util/clock.js';
import type { MarkStore } from '../../../../lib/core/contract/marks.js';

export type Operation =
  | 'acquire'
  | 'renew'
  | 'release'
  | 'admits'
  | 'abandon'
  | 'freed'
  | 'ping'
  | 'close'
  | 'readMark'
  | 'replaceMark';
/** What a fault does with one call: applies it or not, answers or not. */
export type Fault = (apply: () => Promise<never>, clock: Clock, call: Call) => Promise<never>;

export const never = (): Promise<never> => new Promise(() => undefined);
export const pause = (clock: Clock, ms: number): Promise<void> => new Promise((resolve) => clock.setTimer(resolve, ms));

/** The request never arrives. */
export const blackhole: Fault = () => never();
/** Applied; the answer never arrives. */
export const replyLost: Fault = async (apply) => {
  await apply();
  return await never();
};
/** Applied at once, answered late. */
export const answeredAfter =
  (ms: number): Fault =>
  async (apply, clock) => {
    const answer = await apply();
    await pause(clock, ms);
    return answer;
  };
/** Applied late, and answered then. */
export const arrivesAfter =
  (ms: number): Fault =>
  async (apply, clock) => {
    await pause(clock, ms);
    return await apply();
  };
/** Not applied. */
export const fails =
  (error: unknown): Fault =>
  () => {
    throw error;
  };
/** Applied; the caller is told that it failed. */
export const appliedButFails =
  (error: unknown): Fault =>
  async (apply) => {
    await apply();
    throw error;
  };

export interface Call {
  readonly operation: Operation;
  readonly key: string;
  readonly owner: string | undefined;
  readonly at: number;
  /** Of an acquire or a renewal. */
  readonly leaseMs?: number;
  /** Of a release. */
  readonly keepMs?: number;
}

/** A block of tokens, and when its lease ends for its holder by the answers that it has had. */
export interface Grant {
  readonly key: string;
  readonly owner: string;
  readonly first: bigint;
  readonly count: number;
  deadline: number;
}

/** The memory store behind a link that can be cut, slowed and made to lose answers. */
export class FaultyStore implements LockBackend {
  readonly name = 'memory';
  readonly waits: boolean = false;
  readonly shares = true;
  readonly maxTurns = 2 ** 16;
  readonly calls: Call[] = [];
  readonly #grants: Grant[] = [];
  /** For every call of an operation. */
  readonly always: Partial<Record<Operation, Fault>> = {};
  /** For its next calls, in order; they come before `always`. */
  readonly next: Partial<Record<Operation, (Fault | undefined)[]>> = {};

  constructor(
    readonly clock: Clock,
    /** May be shared by several stores: several processes. */
    readonly real: LockBackend = new MemoryBackend(clock),
    /** The store's own clock, where it is not the process's. */
    protected readonly storeClock: Clock = clock,
  ) {}

  get marks(): MarkStore {
    const real = this.real.marks!;
    return {
      read: (key) => this.#do(this.#call('readMark', key), () => real.read(key)),
      replace: (key, ...change) => this.#do(this.#call('replaceMark', key), () => real.replace(key, ...change)),
    };
  }

  count(operation: Operation): number {
    return this.calls.filter((call) => call.operation === operation).length;
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner, leaseMs } = request;
    const call = this.#call('acquire', key, owner, { leaseMs });
    const answer = await this.#do(call, async () => {
      const reckon = this.#reckoning(call);
      const hold = await this.real.acquire(request);
      return isBusy(hold) ? hold : { ...hold, deadline: reckon(hold.deadline) };
    });
    return isBusy(answer) ? answer : this.wrap(answer, request);
  }

  freed(key: string, ...wait: [AbortSignal, number?, Wish?]): Promise<void> {
    return this.#do(this.#call('freed', key), async () => this.real.freed?.(key, ...wait));
  }

  abandon(key: string, owner: string, wish?: Wish): Promise<void> {
    return this.#do(this.#call('abandon', key, owner), () => this.real.abandon(key, owner, wish));
  }

  ping(): Promise<void> {
    return this.#do(this.#call('ping', ''), () => this.real.ping());
  }

  close(): Promise<void> {
    return this.#do(this.#call('close', ''), () => Promise.resolve());
  }

  /** What a token was granted with. */
  grantOf(key: string, token: bigint): Grant | undefined {
    return this.#grants.findLast((one) => one.key === key && token >= one.first && token - one.first < one.count);
  }

  protected wrap(hold: Hold, { key, owner }: AcquireRequest): Hold {
    const grant = { key, owner, first: hold.first, count: hold.count, deadline: hold.deadline };
    this.#grants.push(grant);
    return {
      first: hold.first,
      count: hold.count,
      deadline: hold.deadline,
      permits: hold.permits,
      ...(hold.admits ? { admits: () => this.#do(this.#call('admits', key, owner), () => hold.admits!()) } : {}),
      renew: async (leaseMs) => {
        const call = this.#call('renew', key, owner, { leaseMs });
        const answer = await this.#do(call, async () => {
          const reckon = this.#reckoning(call);
          const end = await hold.renew!(leaseMs);
          return end !== false && reckon(end);
        });
        if (answer !== false) grant.deadline = Math.max(grant.deadline, answer);
        return answer;
      },
      release: (how) => {
        const { keepMs = 0 } = how;
        return this.#do(this.#call('release', key, owner, { keepMs }), () => hold.release(how));
      },
    };
  }

  /** Deadlines as every store reckons them: from before the request was sent, and by the clock of the process. */
  #reckoning({ at }: Call): (deadline: number) => number {
    const arrived = this.storeClock.mono();
    return (deadline) => at + (deadline - arrived);
  }

  #call(operation: Operation, key: string, owner?: string, details?: Pick<Call, 'leaseMs' | 'keepMs'>): Call {
    const call = { operation, key, owner, at: this.clock.mono(), ...details };
    this.calls.push(call);
    return call;
  }

  #do<T>(call: Call, apply: () => Promise<T>): Promise<T> {
    const { operation } = call;
    const fault = this.next[operation]?.length ? this.next[operation].shift() : this.always[operation];
    return fault ? fault(apply as () => Promise<never>, this.clock, call) : apply();
  }
}
