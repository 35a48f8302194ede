import type { Hold, ReleaseRequest } from '../../core/contract/backend.js';
import { systemClock } from '../../core/util/clock.js';
import { deadlineOf, renewTimeoutMs } from '../../core/contract/deadline.js';
import type { Grant, RunOperation, Operation, SentAt } from './table/lock-table.js';
import type { FairnessDelay } from './waiting/fairness-delay.js';

/** A granted row, known to the table by its owner: the row holds the block's tokens, a turn's token would not match. */
export class SqlHold implements Hold {
  readonly first: bigint;
  readonly count: number;
  private readonly grantedAt: number;

  constructor(
    private readonly key: string,
    private readonly owner: string,
    grant: Grant,
    readonly deadline: number,
    private readonly operate: RunOperation,
    private readonly standBack: FairnessDelay,
  ) {
    this.grantedAt = grant.sent;
    this.first = grant.first;
    this.count = Number(grant.last - grant.first) + 1;
  }

  async renew(leaseMs: number): Promise<number | false> {
    const renewing: Operation<SentAt | undefined> = (table) => table.renew(this.key, this.owner, leaseMs);
    const sent = await this.operate(renewing, renewTimeoutMs(leaseMs));
    return sent !== undefined && deadlineOf(sent, leaseMs);
  }

  async release({ used, keepMs = 0, again }: ReleaseRequest): Promise<boolean> {
    const sent = systemClock.mono();
    return await this.operate(async (table, mayBeDone) => {
      const returned = await table.release(this.key, this.owner, { first: this.first, used, keepMs, again });
      if (returned?.isHandedOff === true && again !== undefined) this.standBack.recordQueued(again);
      if (returned?.hasWaiters === true) {
        const last = this.first + BigInt(used) - 1n;
        this.standBack.start(this.key, last, sent - this.grantedAt, systemClock.mono() - sent);
      }
      // Not ours any more after an attempt whose answer was lost: that attempt has released it.
      return returned !== undefined || mayBeDone;
    });
  }
}
