import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import type { AcquireRequest, Busy, Hold, LockBackend, StoredHold, Wish } from '../../../lib/core/contract/backend.js';
import { isBusy } from '../../../lib/core/contract/backend.js';
import type { MarkStore } from '../../../lib/core/contract/marks.js';
import type { Clock } from '../../../lib/core/time/clock.js';

export type Operation =
  | 'acquire'
  | 'renew'
  | 'release'
  | 'admits'
  | 'abandon'
  | 'freed'
  | 'inspect'
  | 'ping'
  | 'close'
  | 'readMark'
  | 'replaceMark';
/** Intercepts one backend call. A fault decides whether and when to run `apply`, and what the caller receives. */
export type Fault = (apply: () => Promise<never>, clock: Clock, call: Call) => Promise<never>;

export const never = (): Promise<never> => new Promise(() => undefined);
export const pause = (clock: Clock, ms: number): Promise<void> => new Promise((resolve) => clock.setTimer(resolve, ms));

/** The request never reaches the backend. */
export const blackhole: Fault = () => never();
/** The backend executes the request, but the reply never arrives. */
export const replyLost: Fault = async (apply) => {
  await apply();
  return await never();
};
/** The backend executes the request immediately, and the reply arrives `ms` later. */
export const delayReply =
  (ms: number): Fault =>
  async (apply, clock) => {
    const reply = await apply();
    await pause(clock, ms);
    return reply;
  };
/** The request reaches the backend after `ms`, and the reply follows immediately. */
export const delayRequest =
  (ms: number): Fault =>
  async (apply, clock) => {
    await pause(clock, ms);
    return await apply();
  };
/** The request fails without reaching the backend. */
export const fails =
  (error: unknown): Fault =>
  () => {
    throw error;
  };
/** The backend executes the request, but the caller gets `error`. */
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
  /** Set for acquire and renew calls. */
  readonly leaseMs?: number;
  /** Set for release calls. */
  readonly keepMs?: number;
}

/** A granted range of tokens, with the latest deadline that the holder has received for it. */
export interface Grant {
  readonly key: string;
  readonly owner: string;
  readonly first: bigint;
  readonly count: number;
  deadline: number;
}

/** Wraps a backend (the memory backend by default), records every call, and injects faults into chosen calls. */
export class FaultyBackend implements LockBackend {
  readonly name = 'memory';
  readonly waits: boolean = false;
  readonly shares = true;
  readonly maxTurns = 2 ** 16;
  readonly calls: Call[] = [];
  /** The value of `isLost` on every hold. */
  hasSessionEnded = false;
  readonly #grants: Grant[] = [];
  /** The fault for every call of an operation. */
  readonly always: Partial<Record<Operation, Fault>> = {};
  /** Faults for the next calls of an operation, in order. They override `always`, and `undefined` means no fault. */
  readonly next: Partial<Record<Operation, (Fault | undefined)[]>> = {};

  constructor(
    readonly clock: Clock,
    /** Share one instance between several wrappers to simulate several processes. */
    readonly real: LockBackend = new MemoryBackend(clock),
    /** The backend's clock, if it differs from the clock of the process. */
    protected readonly backendClock: Clock = clock,
  ) {}

  get marks(): MarkStore {
    const real = this.real.marks!;
    return {
      maxLength: real.maxLength ?? 1_000,
      burstLimit: real.burstLimit,
      read: (key) => this.#execute(this.#record('readMark', key), () => real.read(key)),
      replace: (key, ...change) => this.#execute(this.#record('replaceMark', key), () => real.replace(key, ...change)),
    };
  }

  count(operation: Operation): number {
    return this.calls.filter((call) => call.operation === operation).length;
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner, leaseMs } = request;
    const call = this.#record('acquire', key, owner, { leaseMs });
    const reply = await this.#execute(call, async () => {
      const toLocalDeadline = this.#createDeadlineConverter(call);
      const hold = await this.real.acquire(request);
      return isBusy(hold) ? hold : { ...hold, deadline: toLocalDeadline(hold.deadline) };
    });
    return isBusy(reply) ? reply : this.wrap(reply, request);
  }

  freed(key: string, ...wait: [AbortSignal, number?, Wish?]): Promise<void> {
    return this.#execute(this.#record('freed', key), async () => this.real.freed?.(key, ...wait));
  }

  abandon(key: string, owner: string, access?: Wish): Promise<void> {
    return this.#execute(this.#record('abandon', key, owner), () => this.real.abandon(key, owner, access));
  }

  inspect(key: string): Promise<readonly StoredHold[]> {
    return this.#execute(this.#record('inspect', key), () => this.real.inspect!(key));
  }

  ping(): Promise<void> {
    return this.#execute(this.#record('ping', ''), () => this.real.ping());
  }

  close(): Promise<void> {
    return this.#execute(this.#record('close', ''), () => Promise.resolve());
  }

  /** Returns the grant that contains `token`. */
  findGrant(key: string, token: bigint): Grant | undefined {
    return this.#grants.findLast(
      (grant) => grant.key === key && token >= grant.first && token - grant.first < grant.count,
    );
  }

  protected wrap(hold: Hold, { key, owner }: AcquireRequest): Hold {
    const grant = { key, owner, first: hold.first, count: hold.count, deadline: hold.deadline };
    this.#grants.push(grant);
    const hasSessionEnded = (): boolean => this.hasSessionEnded;
    return {
      get isLost() {
        return hasSessionEnded();
      },
      first: hold.first,
      count: hold.count,
      deadline: hold.deadline,
      permits: hold.permits,
      ...(hold.admits ? { admits: () => this.#execute(this.#record('admits', key, owner), () => hold.admits!()) } : {}),
      renew: async (leaseMs) => {
        const call = this.#record('renew', key, owner, { leaseMs });
        const reply = await this.#execute(call, async () => {
          const toLocalDeadline = this.#createDeadlineConverter(call);
          const end = await hold.renew!(leaseMs);
          return end !== false && toLocalDeadline(end);
        });
        if (reply !== false) grant.deadline = Math.max(grant.deadline, reply);
        return reply;
      },
      release: (request) => {
        const { keepMs = 0 } = request;
        return this.#execute(this.#record('release', key, owner, { keepMs }), () => hold.release(request));
      },
    };
  }

  /**
   * Returns a function that converts a backend deadline to the clock of the process. As in the real backends, the lease
   * counts from before the request was sent.
   */
  #createDeadlineConverter({ at }: Call): (deadline: number) => number {
    const arrivedAt = this.backendClock.mono();
    return (deadline) => at + (deadline - arrivedAt);
  }

  #record(operation: Operation, key: string, owner?: string, details?: Pick<Call, 'leaseMs' | 'keepMs'>): Call {
    const call = { operation, key, owner, at: this.clock.mono(), ...details };
    this.calls.push(call);
    return call;
  }

  #execute<T>(call: Call, apply: () => Promise<T>): Promise<T> {
    const { operation } = call;
    const fault = this.next[operation]?.length ? this.next[operation].shift() : this.always[operation];
    return fault ? fault(apply as () => Promise<never>, this.clock, call) : apply();
  }
}
