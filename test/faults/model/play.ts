import { isLockError, type Lease, type Locker, LockLostError, type LostReason } from '../../../lib/core/index.js';
import type { Call, Calls } from './calls.js';
import type { Command, CommandName, CommandOf, Wish } from './commands.js';
import type { ProcessClock } from './process-clock.js';
import type { Verdicts } from './verdicts.js';

/** One of several processes, and all that can happen to it. */
export interface Actor {
  readonly locker: Locker;
  readonly clock: ProcessClock;
  /** Whether its code runs at the moment. */
  readonly isRunning: boolean;
  readonly isDead: boolean;
  isClosing: boolean;
  /** Whether something may have been wrong with it within the last so many ms. */
  isTroubledWithin(ms: number): boolean;
  stop(how: 'stopped' | 'suspended', ms: number): void;
  crash(): void;
  jump(ms: number): void;
  cut(ms: number, repliesOnly: boolean): void;
  plan(command: CommandOf<'fault'>): void;
}

export interface Claimed<M extends Actor> {
  readonly member: M;
  readonly lease: Lease;
  readonly wish: Wish;
  /** As its holder was told. */
  readonly lost: LostReason | undefined;
}

export interface ClaimBook<M extends Actor, C extends Claimed<M>> {
  readonly live: readonly C[];
  granted(member: M, lease: Lease, wish: Wish): C;
}

type Actions = { readonly [Name in CommandName]: (command: CommandOf<Name>) => void | Promise<void> };

const DRAIN_MS = 100;

/** Plays commands on several processes, and follows everything that was begun to its end. */
export abstract class Play<M extends Actor, C extends Claimed<M>> {
  abstract readonly verdicts: Verdicts;
  protected abstract readonly claims: ClaimBook<M, C>;
  protected abstract readonly calls: Calls<M>;
  protected readonly members: M[] = [];
  /** Killed, or closing. */
  protected readonly retired: M[] = [];
  protected readonly held: C[] = [];
  readonly #ended: { readonly claim: C; readonly end: Promise<unknown> }[] = [];
  /** Whatever must settle. */
  readonly #open = new Map<Promise<unknown>, M>();

  protected abstract start(): M;
  protected abstract advance(ms: number): Promise<void>;
  protected abstract deleteKey(key: string): Promise<void>;
  /** Whether the key may have been taken from it without its knowing. */
  protected abstract mayLose(claim: C): boolean;

  protected async play(command: Command): Promise<void> {
    await (this.#actions[command.do] as (one: Command) => void | Promise<void>)(command);
  }

  readonly #actions: Actions = {
    acquire: (command) => this.#acquire(command, command.wish),
    tryAcquire: (command) => this.#acquire(command, { ...command.wish, wait: 0 }),
    using: ({ at, key, wish, workMs }) => {
      const member = this.#running(at);
      if (member) this.#follow(member, this.#use(this.#begin(member, key, wish), workMs));
    },
    release: ({ pick }) => {
      const claim = pickOf(this.held, pick);
      if (claim?.member.isRunning) this.release(claim);
    },
    releaseAgain: ({ pick }) => {
      const ended = pickOf(this.#ended, pick);
      if (!ended?.claim.member.isRunning) return;
      if (ended.claim.lease.release() !== ended.end) this.verdicts.break('F06: a second release is another one');
    },
    cancel: ({ pick }) => {
      const call = pickOf(this.calls.pending, pick);
      if (call?.member.isRunning) call.leaving.abort();
    },
    advance: ({ ms }) => this.advance(ms),
    stop: ({ at, ms }) => this.#running(at)?.stop('stopped', ms),
    sleep: ({ at, ms }) => this.#running(at)?.stop('suspended', ms),
    cut: ({ at, ms }) => this.members[at]?.cut(ms, false),
    cutReplies: ({ at, ms }) => this.members[at]?.cut(ms, true),
    jump: ({ at, ms }) => this.#running(at)?.jump(ms),
    fault: (command) => this.members[command.at]?.plan(command),
    crash: ({ at }) => {
      this.members[at]?.crash();
      this.#replace(at);
    },
    close: ({ at }) => {
      const member = this.#running(at);
      if (!member) return;
      this.close(member);
      this.#replace(at);
    },
    deleteKey: ({ key }) => this.deleteKey(key),
  };

  protected holds(member: M, key: string): boolean {
    return this.claims.live.some((claim) => claim.member === member && claim.lease.storeKey === key);
  }

  /** How much is begun and has not ended, in processes that live. */
  protected get unsettled(): number {
    return [...this.#open.values()].filter(({ isDead }) => !isDead).length;
  }

  protected get living(): M[] {
    return [...this.members, ...this.retired].filter(({ isDead }) => !isDead);
  }

  protected release(claim: C): void {
    this.held.splice(this.held.indexOf(claim), 1);
    const end = claim.lease.release();
    this.#ended.push({ claim, end });
    const judged = end.then(
      (result) => {
        const isLost = claim.lost !== undefined || this.mayLose(claim);
        if (!result.released && !isLost) this.verdicts.break(`a release is told that it is ${result.reason}`);
        if (result.released && claim.lost) this.verdicts.break('a lost lease is released');
      },
      (error: unknown) => {
        const isUnknown = isLockError(error) && error.code === 'LOCK_BACKEND';
        if (!isUnknown || !this.mayLose(claim)) this.verdicts.break(`a release throws ${String(error)}`);
      },
    );
    this.#follow(claim.member, judged);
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
      if (!isLockError(error)) this.verdicts.break(`close throws ${String(error)}`);
    });
    this.#follow(member, closed);
  }

  #replace(at: number): void {
    if (this.members[at]) this.retired.push(...this.members.splice(at, 1, this.start()));
  }

  #running(at: number): M | undefined {
    const member = this.members[at];
    return member?.isRunning ? member : undefined;
  }

  #begin(member: M, key: string, wish: Wish): Call<M> {
    return this.calls.begin(member, key, wish, this.holds(member, key));
  }

  #acquire({ do: how, at, key }: CommandOf<'acquire' | 'tryAcquire'>, wish: Wish): void {
    const member = this.#running(at);
    if (!member) return;
    const call = this.#begin(member, key, wish);
    const { wait, ...once } = { ...wish, signal: call.leaving.signal };
    const { locker } = member;
    const answer = how === 'acquire' ? locker.acquire(key, { wait, ...once }) : locker.tryAcquire(key, once);
    const judged = answer.then(
      (lease) => {
        if (lease) this.held.push(this.#granted(call, lease));
        else this.calls.busy(call);
      },
      (error: unknown) => this.calls.refused(call, error),
    );
    this.#follow(member, judged);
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
      if (claim?.lost) this.verdicts.break('work ends well though its lease was lost');
    } catch (error) {
      if (!claim) this.calls.refused(call, error);
      else if (!(error instanceof LockLostError) || !(claim.lost ?? this.mayLose(claim))) {
        this.verdicts.break(`work that held its lease ends with ${String(error)}`);
      }
    }
  }

  #granted(call: Call<M>, lease: Lease): C {
    this.calls.served(call);
    return this.claims.granted(call.member, lease, call.wish);
  }

  #follow(member: M, work: Promise<unknown>): void {
    this.#open.set(work, member);
    const settled = (): void => void this.#open.delete(work);
    work.then(settled, (error: unknown) => {
      settled();
      this.verdicts.break(`throws ${String(error)}`);
    });
  }
}

function pickOf<T>(all: readonly T[], pick: number): T | undefined {
  return all[pick % Math.max(1, all.length)];
}
