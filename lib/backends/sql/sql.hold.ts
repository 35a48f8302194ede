import type { Hold, ReleaseRequest } from '../../core/backend.js';
import { systemClock } from '../../core/clock.js';
import { deadlineOf, renewTimeoutMs } from '../../core/deadline.js';
import type { Awaitable } from './awaitable.js';
import type { Grant, LockTable, Sent } from './lock-table.js';
import type { StandBack } from './stand-back.js';

/** `mayBeDone`: an earlier attempt may have been applied, only its answer was lost. */
export type Operation<T> = (table: LockTable, mayBeDone: boolean) => Awaitable<T>;

/** Runs an operation on the lock table, repeats it within the bound when that makes sense, and names its errors. */
export type Operate = <T>(operation: Operation<T>, boundMs?: number) => Promise<T>;

/** A granted row, known to the table by its owner: the row holds the block's tokens, a turn's token would not match. */
export class SqlHold implements Hold {
  readonly first: bigint;
  readonly count: number;
  grantedMs?: number;
  renewal?: Promise<number | false>;
  #leave: (() => void) | undefined;
  private readonly grantedAt: number;

  constructor(
    private readonly key: string,
    private readonly owner: string,
    grant: Grant,
    readonly deadline: number,
    private readonly operate: Operate,
    private readonly standBack: StandBack,
    /** What takes back the place that its owner may still get, if it may. */
    private readonly latePlace: () => (() => void) | undefined,
  ) {
    this.grantedAt = grant.sent;
    this.first = grant.first;
    this.count = Number(grant.last - grant.first) + 1;
  }

  /**
   * Starts a hold that the queue has granted for `grantedMs`.
   *
   * @returns whether enough of it is left. Where it is less than a whole lease, the request for one has been written
   */
  async begins(grantedMs: number, leaseMs: number): Promise<boolean> {
    const lengthMs = Math.min(grantedMs, leaseMs);
    const isInTime = (): boolean => this.deadline - systemClock.mono() >= lengthMs / 2;
    if (isInTime() && lengthMs < leaseMs) await this.#lengthen(lengthMs, leaseMs);
    return isInTime();
  }

  #lengthen(grantedMs: number, leaseMs: number): Promise<void> {
    this.grantedMs = grantedMs;
    return new Promise((resolve) => {
      this.renewal = this.renew(leaseMs, resolve);
      const ended = (): void => {
        resolve();
      };
      // What is wrong is told to who holds it, if that still matters.
      this.renewal.then(ended, ended);
    });
  }

  /** @param written see {@link LockTable.renew} */
  async renew(leaseMs: number, written?: () => void): Promise<number | false> {
    const renewing: Operation<Sent | undefined> = (table) => table.renew(this.key, this.owner, leaseMs, written);
    const sent = await this.operate(renewing, renewTimeoutMs(leaseMs));
    return sent !== undefined && deadlineOf(sent, leaseMs);
  }

  async release({ used, keepMs = 0, again }: ReleaseRequest): Promise<boolean> {
    const sent = systemClock.mono();
    // Asked once: a release that fails is repeated later.
    this.#leave ??= this.latePlace();
    const wasHeld = await this.operate(async (table, mayBeDone) => {
      const returned = await table.release(this.key, this.owner, { first: this.first, used, keepMs, again });
      if (returned?.isPassedOn === true) this.standBack.passedOn(this.key, again);
      if (returned?.wanted === true) {
        const last = this.first + BigInt(used) - 1n;
        this.standBack.start(this.key, last, sent - this.grantedAt, systemClock.mono() - sent);
      }
      // Not ours any more after an attempt whose answer was lost: that attempt has released it.
      return returned !== undefined || mayBeDone;
    });
    this.#leave?.();
    return wasHeld;
  }
}
