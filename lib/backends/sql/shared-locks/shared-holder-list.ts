import { systemClock } from '../../../core/util/clock.js';
import { permitLimit, nextPermitAt, type SharedHolder } from '../../../core/util/permits.js';
import type { HolderColumns, RowSnapshot } from '../table/lock-table.js';
import { SHARED_PREFIX } from '../table/lock-row.js';

/** `endsAt` is in ms since the epoch, by the database's clock. */
interface Sharer extends SharedHolder {
  /** Empty for a permit that stays taken for a while after its release. */
  readonly owner: string;
}

/**
 * All who waited to share a key are told at the same time, and have it together: for so long after the first one, they need not stand
 * back for who wants it alone. The second part is for their way to the store and back, which the last look has just taken.
 */
const TOGETHER_MS = 10;
const ROUND_TRIPS = 3;
const LONGEST_TOGETHER_MS = 50;

/**
 * When a writer gives the key back, readers let other waiting writers have it first, so that no readers come in between. They do so until
 * they have waited for this long: a writer may have died, and writers may come for ever.
 */
const GIVES_WAY_MS = 100;

/** The shared holders of a key, as its `owner` column lists them. docs/storage-formats.md has the grammar. */
export class SharedHolderList {
  private constructor(
    /** By the database's clock. */
    private readonly now: number,
    private readonly all: readonly Sharer[],
  ) {}

  /** Nobody, if the key is free, or held by one alone. */
  static fromRow({ owner, expiresAt, remainingMs, isShared }: RowSnapshot): SharedHolderList {
    const now = expiresAt - remainingMs;
    const text = isShared === true ? owner.slice(SHARED_PREFIX.length) : '';
    const texts = text.split(',').filter((one) => one !== '');
    return new SharedHolderList(now, []).#with(texts.map((one) => read(one, expiresAt)));
  }

  /** What stands in the row for them. */
  get columns(): HolderColumns {
    const texts = this.all.map(({ owner, endsAt, permits }) =>
      permits === Infinity ? `${owner}:${String(endsAt)}` : `${owner}:${String(endsAt)}:${String(permits)}`,
    );
    return {
      owner: SHARED_PREFIX + texts.join(','),
      expiresAt: Math.max(0, ...this.all.map(({ endsAt }) => endsAt)),
    };
  }

  get size(): number {
    return this.all.length;
  }

  /** Whether no process holds it. Places may still be taken. */
  get isReleased(): boolean {
    return this.all.every(({ owner }) => owner === '');
  }

  /** The ms until there is room for a caller that asks for `permits`. */
  msUntilVacancy(permits: number): number {
    return nextPermitAt(this.all, permits, this.now) - this.now;
  }

  limit(permits: number): number {
    return permitLimit(this.all, permits);
  }

  /** How long this one still holds it, in ms. */
  remainingMs(owner: string): number | undefined {
    const own = this.all.find((sharer) => sharer.owner === owner);
    return own && own.endsAt - this.now;
  }

  withHolder(owner: string, permits: number, leaseMs: number): SharedHolderList {
    return this.#with([...this.all, { owner, permits, endsAt: this.now + Math.ceil(leaseMs) }]);
  }

  withRenewal(owner: string, leaseMs: number): SharedHolderList {
    const endsAt = this.now + Math.ceil(leaseMs);
    return this.#with(this.all.map((sharer) => (sharer.owner === owner ? { ...sharer, endsAt } : sharer)));
  }

  withRelease(owner: string, keepMs: number): SharedHolderList {
    const endsAt = this.now + Math.ceil(keepMs);
    return this.#with(this.all.map((sharer) => (sharer.owner === owner ? { ...sharer, owner: '', endsAt } : sharer)));
  }

  /** Those who have not ended yet. */
  #with(all: readonly Sharer[]): SharedHolderList {
    return new SharedHolderList(
      this.now,
      all.filter(({ endsAt }) => endsAt > this.now),
    );
  }
}

/** The first of those who share a key, whose end is that of the row. */
export function encodeFirstHolder(owner: string, permits: number | undefined): string {
  return SHARED_PREFIX + (permits === undefined ? owner : `${owner}::${String(permits)}`);
}

/** For how many ms a reader who waits since that time still lets writers go first; ≤ 0: it does not. */
export function remainingYieldMs(since: number | undefined): number {
  return since === undefined ? 0 : since + GIVES_WAY_MS - systemClock.mono();
}

/**
 * For how many ms nobody else can share the key, who names so many permits; ≤ 0: it is open.
 *
 * @param waysMs see {@link remainingYieldMs}
 */
export function blockedForMs(seen: RowSnapshot, sharers: SharedHolderList, permits: number, waysMs: number): number {
  const { isShared, isWriterWaiting: isWantedAlone, remainingMs, wantedMs } = seen;
  if (isShared !== true) return remainingMs <= 0 && isWantedAlone === true ? waysMs : remainingMs;
  // Who waits for the key alone goes first, also when the last of those who shared it has just left.
  if (isWantedAlone === true && !isJustShared(seen)) return wantedMs;
  return sharers.msUntilVacancy(permits);
}

function isJustShared({ sent, expiresAt, remainingMs, firstToken }: RowSnapshot): boolean {
  // Tokens begin at the database's clock in µs.
  const sharedMs = expiresAt - remainingMs - Number(firstToken / 1_000n);
  const togetherMs = TOGETHER_MS + ROUND_TRIPS * (systemClock.mono() - sent);
  return remainingMs > 0 && sharedMs >= 0 && sharedMs < Math.min(togetherMs, LONGEST_TOGETHER_MS);
}

function read(text: string, rowEndsAt: number): Sharer {
  const [owner = '', endsAt = '', permits = ''] = text.split(':');
  return {
    owner,
    endsAt: endsAt === '' ? rowEndsAt : Number(endsAt),
    permits: permits === '' ? Infinity : Number(permits),
  };
}
