import { isLockError, type Lease, type Locker, LockLostError, type LostReason } from '../../../lib/core/index.js';
import type { Call, Calls } from './calls.js';
import type { Command, CommandName, CommandOf, Wish } from './commands.js';
import type { ProcessClock } from './process-clock.js';
import type { Verdicts } from './verdicts.js';

/** A simulated process with one `Locker`, and the faults that can be injected into it. */
export interface Actor {
  readonly locker: Locker;
  readonly clock: ProcessClock;
  /** False while the process is stopped or suspended, and after it has crashed. */
  readonly isRunning: boolean;
  readonly isDead: boolean;
  isClosing: boolean;
  /** Whether a fault may have affected the process within the last `ms`. */
  isTroubledWithin(ms: number): boolean;
  stop(method: 'stopped' | 'suspended', ms: number): void;
  crash(): void;
  jump(ms: number): void;
  cut(ms: number, repliesOnly: boolean): void;
  plan(command: CommandOf<'fault'>): void;
}

export interface Claimed<M extends Actor> {
  readonly member: M;
  readonly lease: Lease;
  readonly wish: Wish;
  /** The reason for the loss that was reported to the holder, if any. */
  readonly lost: LostReason | undefined;
}

export interface ClaimBook<M extends Actor, C extends Claimed<M>> {
  readonly live: readonly C[];
  granted(member: M, lease: Lease, wish: Wish): C;
}

type Actions = { readonly [Name in CommandName]: (command: CommandOf<Name>) => void | Promise<void> };

const DRAIN_MS = 100;

/** Runs commands against several simulated processes, and tracks every operation until it settles. */
export abstract class Play<M extends Actor, C extends Claimed<M>> {
  abstract readonly verdicts: Verdicts;
  protected abstract readonly claims: ClaimBook<M, C>;
  protected abstract readonly calls: Calls<M>;
  protected readonly members: M[] = [];
  /** The processes that have crashed or are closing. */
  protected readonly retired: M[] = [];
  protected readonly held: C[] = [];
  readonly #released: { readonly claim: C; readonly end: Promise<unknown> }[] = [];
  /** The operations that must still settle, and their processes. */
  readonly #unsettled = new Map<Promise<unknown>, M>();

  protected abstract start(): M;
  protected abstract advance(ms: number): Promise<void>;
  protected abstract deleteKey(key: string): Promise<void>;
  /** Whether the lease may have been lost without a notification to its holder. */
  protected abstract mayLose(claim: C): boolean;

  protected async play(command: Command): Promise<void> {
    await (this.#actions[command.do] as (command: Command) => void | Promise<void>)(command);
  }

  readonly #actions: Actions = {
    acquire: (command) => this.#acquire(command, command.wish),
    tryAcquire: (command) => this.#acquire(command, { ...command.wish, wait: 0 }),
    using: ({ at, key, wish, workMs }) => {
      const member = this.#findRunning(at);
      if (member) this.#track(member, this.#use(this.#begin(member, key, wish), workMs));
    },
    release: ({ pick }) => {
      const claim = pickItem(this.held, pick);
      if (claim?.member.isRunning) this.release(claim);
    },
    releaseAgain: ({ pick }) => {
      const released = pickItem(this.#released, pick);
      if (!released?.claim.member.isRunning) return;
      if (released.claim.lease.release() !== released.end)
        this.verdicts.break('F06: a second release() returned a different promise');
    },
    cancel: ({ pick }) => {
      const call = pickItem(this.calls.pending, pick);
      if (call?.member.isRunning) call.leaving.abort();
    },
    advance: ({ ms }) => this.advance(ms),
    stop: ({ at, ms }) => this.#findRunning(at)?.stop('stopped', ms),
    sleep: ({ at, ms }) => this.#findRunning(at)?.stop('suspended', ms),
    cut: ({ at, ms }) => this.members[at]?.cut(ms, false),
    cutReplies: ({ at, ms }) => this.members[at]?.cut(ms, true),
    jump: ({ at, ms }) => this.#findRunning(at)?.jump(ms),
    fault: (command) => this.members[command.at]?.plan(command),
    crash: ({ at }) => {
      this.members[at]?.crash();
      this.#replace(at);
    },
    close: ({ at }) => {
      const member = this.#findRunning(at);
      if (!member) return;
      this.close(member);
      this.#replace(at);
    },
    deleteKey: ({ key }) => this.deleteKey(key),
  };

  protected holds(member: M, key: string): boolean {
    return this.claims.live.some((claim) => claim.member === member && claim.lease.storeKey === key);
  }

  /** The number of unsettled operations in live processes. */
  protected get unsettled(): number {
    return [...this.#unsettled.values()].filter(({ isDead }) => !isDead).length;
  }

  protected get living(): M[] {
    return [...this.members, ...this.retired].filter(({ isDead }) => !isDead);
  }

  protected release(claim: C): void {
    this.held.splice(this.held.indexOf(claim), 1);
    const end = claim.lease.release();
    this.#released.push({ claim, end });
    const checked = end.then(
      (result) => {
        const isLost = claim.lost !== undefined || this.mayLose(claim);
        if (!result.released && !isLost) this.verdicts.break(`release() of a valid lease reported ${result.reason}`);
        if (result.released && claim.lost) this.verdicts.break('release() of a lost lease reported success');
      },
      (error: unknown) => {
        const isBackendError = isLockError(error) && error.code === 'LOCK_BACKEND';
        if (!isBackendError || !this.mayLose(claim)) this.verdicts.break(`release() threw ${String(error)}`);
      },
    );
    this.#track(claim.member, checked);
  }

  protected releaseAll(): void {
    for (const claim of [...this.held]) {
      if (claim.member.isRunning) this.release(claim);
      else if (claim.member.isDead) this.held.splice(this.held.indexOf(claim), 1);
    }
  }

  protected close(member: M): void {
    member.isClosing = true;
    const closed = member.locker.close({ drain: DRAIN_MS }).catch((error: unknown) => {
      if (!isLockError(error)) this.verdicts.break(`close() threw ${String(error)}`);
    });
    this.#track(member, closed);
  }

  #replace(at: number): void {
    if (this.members[at]) this.retired.push(...this.members.splice(at, 1, this.start()));
  }

  #findRunning(at: number): M | undefined {
    const member = this.members[at];
    return member?.isRunning ? member : undefined;
  }

  #begin(member: M, key: string, wish: Wish): Call<M> {
    return this.calls.begin(member, key, wish, this.holds(member, key));
  }

  #acquire({ do: method, at, key }: CommandOf<'acquire' | 'tryAcquire'>, wish: Wish): void {
    const member = this.#findRunning(at);
    if (!member) return;
    const call = this.#begin(member, key, wish);
    const { wait, ...tryOptions } = { ...wish, signal: call.leaving.signal };
    const { locker } = member;
    const acquiring =
      method === 'acquire' ? locker.acquire(key, { wait, ...tryOptions }) : locker.tryAcquire(key, tryOptions);
    const checked = acquiring.then(
      (lease) => {
        if (lease) this.held.push(this.#granted(call, lease));
        else this.calls.busy(call);
      },
      (error: unknown) => this.calls.refused(call, error),
    );
    this.#track(member, checked);
  }

  async #use(call: Call<M>, workMs: number): Promise<void> {
    const { member, key, wish, leaving } = call;
    let claim: C | undefined;
    try {
      await member.locker.using(key, { ...wish, signal: leaving.signal }, async (lease) => {
        claim = this.#granted(call, lease);
        await new Promise<void>((resolve) => {
          member.clock.setTimer(resolve, workMs);
          lease.signal.addEventListener('abort', () => resolve());
        });
      });
      if (claim?.lost) this.verdicts.break('using() resolved although its lease was lost');
    } catch (error) {
      if (!claim) this.calls.refused(call, error);
      else if (!(error instanceof LockLostError) || !(claim.lost ?? this.mayLose(claim))) {
        this.verdicts.break(`using() threw an unexpected error after its grant: ${String(error)}`);
      }
    }
  }

  #granted(call: Call<M>, lease: Lease): C {
    this.calls.served(call);
    return this.claims.granted(call.member, lease, call.wish);
  }

  #track(member: M, operation: Promise<unknown>): void {
    this.#unsettled.set(operation, member);
    const settled = (): void => void this.#unsettled.delete(operation);
    operation.then(settled, (error: unknown) => {
      settled();
      this.verdicts.break(`An operation failed with an unexpected error: ${String(error)}`);
    });
  }
}

function pickItem<T>(items: readonly T[], pick: number): T | undefined {
  return items[pick % Math.max(1, items.length)];
}
