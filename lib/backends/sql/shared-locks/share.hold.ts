import type { AcquireRequest, Hold, ReleaseRequest } from '../../../core/contract/backend.js';
import { systemClock } from '../../../core/util/clock.js';
import { deadlineOf, renewTimeoutMs } from '../../../core/contract/deadline.js';
import type { Operate, Sent } from '../table/lock-table.js';
import type { StandBack } from '../waiting/stand-back.js';
import { Change, type SharedRows } from './shared-rows.js';

/** What one process is granted of a key that others hold, too. */
export interface Share extends Pick<Hold, 'first' | 'count' | 'permits'> {
  readonly sent: Sent;
  readonly remainingMs: number;
}

/** A share of a key, or a permit: one name among the owners of its row. */
export class ShareHold implements Hold {
  readonly first: bigint;
  readonly count: number;
  readonly deadline: number;
  readonly permits: number | undefined;
  readonly admits?: () => Promise<boolean>;
  readonly #grantedAt: number;

  constructor(
    private readonly request: Pick<AcquireRequest, 'key' | 'owner' | 'leaseMs' | 'permits'>,
    share: Share,
    private readonly operate: Operate,
    private readonly rows: SharedRows,
    private readonly standBack: StandBack,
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
    const change = new Change('holder', (draft): number | false => {
      if (draft.sharers.remainingMs(owner) === undefined) return false;
      draft.sharers = draft.sharers.renewed(owner, leaseMs);
      draft.isLasting = true;
      return deadlineOf(draft.seen.sent, leaseMs);
    });
    return await this.operate((table) => this.rows.change(table, key, change), renewTimeoutMs(leaseMs));
  }

  async release({ keepMs = 0 }: ReleaseRequest): Promise<boolean> {
    const { key, owner } = this.request;
    const sent = systemClock.mono();
    const change = leaving(owner, keepMs);
    return await this.operate(async (table, mayBeDone) => {
      const left = await this.rows.change(table, key, change);
      // Who gives a permit back and asks again at once would be quicker than those who wait for it.
      if (left?.isAwaited === true) {
        this.standBack.start(key, left.last, sent - this.#grantedAt, systemClock.mono() - sent);
      }
      return left !== undefined || mayBeDone;
    });
  }

  async #admits(): Promise<boolean> {
    const row = await this.operate((table) => table.look(this.request.key));
    return row !== undefined && row.isWantedAlone !== true;
  }
}

/** Takes `owner` out of those who hold a key. `undefined`: it was not among them. */
export function leaving(owner: string, keepMs = 0): Change<Left | undefined> {
  return new Change('holder', (draft) => {
    const { sharers, seen } = draft;
    if (sharers.remainingMs(owner) === undefined) return undefined;
    draft.sharers = sharers.left(owner, keepMs);
    const isWantedAlone = seen.isWantedAlone === true;
    // Who waits for the key alone has to wait for all of them.
    draft.isTold ||= !isWantedAlone || draft.sharers.isOver;
    return { last: seen.last, isAwaited: seen.wantedMs > 0 && !isWantedAlone };
  });
}

interface Left {
  /** The last token that was granted. */
  readonly last: bigint;
  /** Whether somebody waited for a place. */
  readonly isAwaited: boolean;
}
