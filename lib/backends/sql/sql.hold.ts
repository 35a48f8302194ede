import type { Hold, ReleaseRequest } from '../../core/contract/backend.js';
import { systemClock } from '../../core/time/clock.js';
import { deadlineOf, renewTimeoutMs } from '../../core/contract/deadline.js';
import type { Grant, RunOperation, Operation, SentAt } from './table/lock-table.js';
import type { FairnessDelay } from './waiting/fairness-delay.js';

/**
 * An exclusive hold. Statements match its row by owner and not by token, because the hold can serve several local
 * callers in turn, and each of them uses a different token.
 */
export class SqlHold implements Hold {
  readonly first: bigint;
  readonly count: number;
  private readonly grantedAt: number;

  constructor(
    private readonly key: string,
    private readonly owner: string,
    grant: Grant,
    readonly deadline: number,
    private readonly run: RunOperation,
    private readonly fairnessDelay: FairnessDelay,
  ) {
    this.grantedAt = grant.sent;
    this.first = grant.first;
    this.count = Number(grant.last - grant.first) + 1;
  }

  async renew(leaseMs: number): Promise<number | false> {
    const renewing: Operation<SentAt | undefined> = (table) => table.renew(this.key, this.owner, leaseMs);
    const sent = await this.run(renewing, renewTimeoutMs(leaseMs));
    return sent !== undefined && deadlineOf(sent, leaseMs);
  }

  async release({ used, keepMs = 0, again }: ReleaseRequest): Promise<boolean> {
    const sent = systemClock.mono();
    return await this.run(async (table, mayBeDone) => {
      const released = await table.release(this.key, this.owner, { first: this.first, used, keepMs, again });
      if (released?.isHandedOff === true && again !== undefined) this.fairnessDelay.recordQueued(again);

      if (released?.hasWaiters === true) {
        const last = this.first + BigInt(used) - 1n;
        this.fairnessDelay.start(this.key, last, sent - this.grantedAt, systemClock.mono() - sent);
      }

      // If an earlier attempt lost its reply and the row no longer belongs to this owner, assume that the attempt
      // released it.
      return released !== undefined || mayBeDone;
    });
  }
}
