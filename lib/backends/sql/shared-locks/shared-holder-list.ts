import type { StoredHold } from '../../../core/contract/backend.js';
import { systemClock } from '../../../core/time/clock.js';
import { permitLimit, nextPermitAt, type SharedHolder } from '../../../core/backend/permits.js';
import type { HolderColumns, RowSnapshot } from '../table/lock-table.js';
import { SHARED_PREFIX } from '../table/lock-row.js';

/** `endsAt` is in ms since the epoch, by the database's clock. */
interface HolderEntry extends SharedHolder {
  /** Empty for a permit that stays taken for a while after its release. */
  readonly owner: string;
}

/**
 * The join window. All waiting readers are woken together, so they may join for a short time after the first one even
 * if a writer is waiting. The window is this base plus a few round trips, as measured by the latest read of the row.
 */
const JOIN_WINDOW_MS = 10;
const JOIN_WINDOW_ROUND_TRIPS = 3;
const MAX_JOIN_WINDOW_MS = 50;

/**
 * When a writer releases the key, readers let other waiting writers go first, so that writers run back to back. A
 * reader stops yielding once it has waited this long, because the writer may have crashed, or writers may keep
 * arriving.
 */
const MAX_YIELD_MS = 100;

/**
 * An immutable list of a key's shared holders, as stored in the `owner` column. For example,
 * `~ann:1800000010000,bob:1800000012000` lists two readers with their expiries. A permit has its limit as a third
 * field. docs/internals/storage-formats.md has the grammar.
 */
export class SharedHolderList {
  private constructor(
    /** The database's clock when the row was read. */
    private readonly now: number,
    private readonly entries: readonly HolderEntry[],
  ) {}

  /** Parses the unexpired holders of a row. The list is empty if the key is free or held exclusively. */
  static fromRow({ owner, expiresAt, remainingMs, isShared }: RowSnapshot): SharedHolderList {
    const now = expiresAt - remainingMs;
    const text = isShared === true ? owner.slice(SHARED_PREFIX.length) : '';
    const parts = text.split(',').filter((part) => part !== '');
    return new SharedHolderList(now, []).#withEntries(parts.map((part) => parseEntry(part, expiresAt)));
  }

  /** The column values that store this list. */
  get columns(): HolderColumns {
    const parts = this.entries.map(({ owner, endsAt, permits }) =>
      permits === Infinity ? `${owner}:${String(endsAt)}` : `${owner}:${String(endsAt)}:${String(permits)}`,
    );
    return {
      owner: SHARED_PREFIX + parts.join(','),
      expiresAt: Math.max(0, ...this.entries.map(({ endsAt }) => endsAt)),
    };
  }

  get size(): number {
    return this.entries.length;
  }

  /** Whether every holder has released. Released permits may still be reserved by `minHold`. */
  get isReleased(): boolean {
    return this.entries.every(({ owner }) => owner === '');
  }

  /** The ms until there is room for a caller that asks for `permits`. */
  msUntilVacancy(permits: number): number {
    return nextPermitAt(this.entries, permits, this.now) - this.now;
  }

  /** The effective permit limit: the smallest of `permits` and the limits of the current holders. */
  limit(permits: number): number {
    return permitLimit(this.entries, permits);
  }

  /** The remaining lease of `owner` in ms, or `undefined` if it is not a holder. */
  remainingMs(owner: string): number | undefined {
    const holder = this.entries.find((entry) => entry.owner === owner);
    return holder && holder.endsAt - this.now;
  }

  /** All shared holders of a row have the same tokens, so a token would not identify a holder. */
  describe(): StoredHold[] {
    return this.entries.map(({ endsAt }) => ({ mode: 'shared', remainingMs: endsAt - this.now }));
  }

  withHolder(owner: string, permits: number, leaseMs: number): SharedHolderList {
    return this.#withEntries([...this.entries, { owner, permits, endsAt: this.now + Math.ceil(leaseMs) }]);
  }

  withRenewal(owner: string, leaseMs: number): SharedHolderList {
    const endsAt = this.now + Math.ceil(leaseMs);
    return this.#withEntries(this.entries.map((entry) => (entry.owner === owner ? { ...entry, endsAt } : entry)));
  }

  withRelease(owner: string, keepMs: number): SharedHolderList {
    const endsAt = this.now + Math.ceil(keepMs);
    return this.#withEntries(
      this.entries.map((entry) => (entry.owner === owner ? { ...entry, owner: '', endsAt } : entry)),
    );
  }

  /** Builds a list from the entries that have not expired. */
  #withEntries(entries: readonly HolderEntry[]): SharedHolderList {
    return new SharedHolderList(
      this.now,
      entries.filter(({ endsAt }) => endsAt > this.now),
    );
  }
}

/** The `owner` column for the first shared holder. It has no expiry of its own, because `expires_at` applies. */
export function encodeFirstHolder(owner: string, permits: number | undefined): string {
  return SHARED_PREFIX + (permits === undefined ? owner : `${owner}::${String(permits)}`);
}

/**
 * For how many more ms a reader that started waiting at `since` yields to writers. Zero or less means that it no longer
 * yields.
 */
export function remainingYieldMs(since: number | undefined): number {
  return since === undefined ? 0 : since + MAX_YIELD_MS - systemClock.mono();
}

/**
 * For how many ms a new shared holder that asks for `permits` is blocked. Zero or less means that it can join now.
 *
 * @param yieldMs see {@link remainingYieldMs}
 */
export function blockedForMs(
  snapshot: RowSnapshot,
  holders: SharedHolderList,
  permits: number,
  yieldMs: number,
): number {
  const { isShared, isWriterWaiting, remainingMs, wantedMs } = snapshot;
  if (isShared !== true) return remainingMs <= 0 && isWriterWaiting === true ? yieldMs : remainingMs;
  // A waiting writer goes first, even if the last shared holder has just left.
  if (isWriterWaiting === true && !isInJoinWindow(snapshot)) return wantedMs;
  return holders.msUntilVacancy(permits);
}

function isInJoinWindow({ sent, expiresAt, remainingMs, firstToken }: RowSnapshot): boolean {
  // The first token is the database's clock in µs at the grant, so it gives the age of the shared hold.
  const ageMs = expiresAt - remainingMs - Number(firstToken / 1_000n);
  const windowMs = JOIN_WINDOW_MS + JOIN_WINDOW_ROUND_TRIPS * (systemClock.mono() - sent);
  return remainingMs > 0 && ageMs >= 0 && ageMs < Math.min(windowMs, MAX_JOIN_WINDOW_MS);
}

function parseEntry(text: string, rowEndsAt: number): HolderEntry {
  const [owner = '', endsAt = '', permits = ''] = text.split(':');
  return {
    owner,
    endsAt: endsAt === '' ? rowEndsAt : Number(endsAt),
    permits: permits === '' ? Infinity : Number(permits),
  };
}
