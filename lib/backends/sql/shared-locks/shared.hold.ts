import type { AcquireRequest, Hold, ReleaseRequest } from '../../../core/contract/backend.js';
import { systemClock } from '../../../core/util/clock.js';
import { deadlineOf, renewTimeoutMs } from '../../../core/contract/deadline.js';
import type { RunOperation, SentAt } from '../table/lock-table.js';
import type { FairnessDelay } from '../waiting/fairness-delay.js';
import { RowChange, type SharedRowUpdater } from './shared-row-updater.js';

/** What one process is granted of a key that others hold, too. */
export interface SharedGrant extends Pick<Hold, 'first' | 'count' | 'permits'> {
  readonly sent: SentAt;
  readonly remainingMs: number;
}

/** A share of a key, or a permit: one name among the owners of its row. */
export class SharedHold implements Hold {
  readonly first: bigint;
  readonly count: number;
  readonly deadline: number;
  readonly permits: number | undefined;
  readonly admits?: () => Promise<boolean>;
  readonly #grantedAt: number;

  constructor(
    private readonly request: Pick<AcquireRequest, 'key' | 'owner' | 'leaseMs' | 'permits'>,
    share: SharedGrant,
    private readonly operate: RunOperation,
    private readonly rows: SharedRowUpdater,
    private readonly standBack: FairnessDelay,
  ) {
    this.first = share.first;
    this.count = share.count;
    this.permits = share.permits;
    // What remains, not what was asked for: a repeated request finds a lease that has been running for a while.
    this.deadline = deadlineOf(share.sent, Math.min(share.remainingMs, request.leaseMs));
    this.#grantedAt = share.sent;
    if (request.permits === undefined) this.admits = () => this.#admits();
  }

  async renew(leaseMs: number): Promise<number | false> {
    const { key, owner } = this.request;
    const change = new RowChange('holder', (draft): number | false => {
      if (draft.holders.remainingMs(owner) === undefined) return false;
      draft.holders = draft.holders.withRenewal(owner, leaseMs);
      draft.isDurable = true;
      return deadlineOf(draft.snapshot.sent, leaseMs);
    });
    return await this.operate((table) => this.rows.update(table, key, change), renewTimeoutMs(leaseMs));
  }

  async release({ keepMs = 0 }: ReleaseRequest): Promise<boolean> {
    const { key, owner } = this.request;
    const sent = systemClock.mono();
    const change = createReleaseChange(owner, keepMs);
    return await this.operate(async (table, mayBeDone) => {
      const left = await this.rows.update(table, key, change);
      // Who gives a permit back and asks again at once would be quicker than those who wait for it.
      if (left?.hasPermitWaiters === true) {
        this.standBack.start(key, left.last, sent - this.#grantedAt, systemClock.mono() - sent);
      }
      return left !== undefined || mayBeDone;
    });
  }

  async #admits(): Promise<boolean> {
    const row = await this.operate((table) => table.readStatus(this.request.key));
    return row !== undefined && row.isWriterWaiting !== true;
  }
}

/** Takes `owner` out of those who hold a key. `undefined`: it was not among them. */
export function createReleaseChange(owner: string, keepMs = 0): RowChange<SharedReleaseResult | undefined> {
  return new RowChange('holder', (draft) => {
    const { holders: sharers, snapshot: seen } = draft;
    if (sharers.remainingMs(owner) === undefined) return undefined;
    draft.holders = sharers.withRelease(owner, keepMs);
    const isWantedAlone = seen.isWriterWaiting === true;
    // Who waits for the key alone has to wait for all of them.
    draft.shouldNotify ||= !isWantedAlone || draft.holders.isReleased;
    return { last: seen.last, hasPermitWaiters: seen.wantedMs > 0 && !isWantedAlone };
  });
}

interface SharedReleaseResult {
  /** The last token that was granted. */
  readonly last: bigint;
  /** Whether somebody waited for a place. */
  readonly hasPermitWaiters: boolean;
}
