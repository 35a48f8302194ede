import { systemClock } from '../../../core/util/clock.js';
import { RowChangedError } from '../../../sql-common/diagnosis.js';
import { ContendedKeys } from '../pool/contended-keys.js';
import { markAsPartlyApplied } from '../pool/known-outcomes.js';
import type { Priority } from '../pool/connection-scheduler.js';
import { PURGE_IDLE_MS, ENTRY_END } from '../table/lock-row.js';
import {
  createGrant,
  type Grant,
  type HolderColumns,
  type Listener,
  type LockTable,
  type HolderUpdate,
  type ReleaseParams,
  type ReleaseResult,
  type RowStatus,
  type SentAt,
  type RowSnapshot,
  type WaitMarker,
} from '../table/lock-table.js';
import type { MarkTable } from '../marks/mark.table.js';
import { capMarkerForRow, MARKER_TTL_MS } from '../waiting/poll-schedule.js';
import { countWaitersAhead, hasQueue } from '../table/queue.js';
import { parseRow, parseSnapshot } from '../table/common.statements.js';
import type { Columns } from '../table/statement.js';
import type { MariadbBatches } from './mariadb.batches.js';
import type { MysqlRunner } from './mysql.runner.js';
import type { mysqlStatements } from './mysql.statements.js';
import { OverflowWaiters } from './overflow-waiters.js';
import {
  toOwnerColumn,
  isHashed,
  exceedsOwnerColumn,
  toHolderListKey,
  toShortName,
  MAX_LENGTH_TO_JOIN,
} from './owner-column.js';

/** A key without a row needs two attempts, or three if its owner changes in between. */
const MAX_ACQUIRE_ATTEMPTS = 3;
/** MySQL has no notifications, so waiters poll. */
const NOOP_LISTENER: Listener = { isListening: false, close: () => undefined };

/** The lock table on MySQL or MariaDB. Every statement is its own transaction. */
export class MysqlTable implements LockTable {
  readonly #contendedKeys = new ContendedKeys();
  readonly #overflow = new OverflowWaiters();

  constructor(
    private readonly sql: ReturnType<typeof mysqlStatements>,
    private readonly runner: MysqlRunner,
    readonly marks: MarkTable,
    private readonly batches?: MariadbBatches,
  ) {}

  async acquire(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    joinsQueue = false,
  ): Promise<Grant | RowStatus | undefined> {
    const name = toShortName(owner);
    const entry = name + ENTRY_END;
    const params = {
      key,
      name,
      entry,
      turns,
      leaseMs: Math.ceil(leaseMs),
      maxLength: joinsQueue ? MAX_LENGTH_TO_JOIN : 0,
      isAdmitted: Number(this.#overflow.takeAdmission(owner)),
    };
    const isUncontended = !this.#contendedKeys.has(key);
    if (isUncontended) {
      const hasWaited = this.batches?.shouldBatchTake === true;
      const batched = hasWaited && (await this.batches.take(key, entry, turns, leaseMs));
      const taken = batched || (await this.runner.grant(this.sql.take, params, leaseMs, hasWaited));
      if (taken) return taken;
    }
    for (let attempt = 0; attempt < MAX_ACQUIRE_ATTEMPTS; attempt++) {
      // If `take` has just failed, a caller that will not join the queue only needs to read the row.
      const skipsAcquire = attempt === 0 && isUncontended && !joinsQueue;
      const result = skipsAcquire ? undefined : await this.runner.update('acquirer', this.sql.acquire, params);
      if (result && result.id > 1n) return createGrant(result.id, result.sent, turns, leaseMs);
      const hasJoined = result?.id === 1n;
      const { row } = await this.runner.select('acquirer', this.sql.readStatus, { key }).catch((error: unknown) => {
        throw hasJoined ? markAsPartlyApplied(error) : error;
      });
      if (row === undefined) await this.runner.update('acquirer', this.sql.insertFreeRow, { key });
      // Report a row that another owner holds. Otherwise retry: the key has become free, or it was already granted to
      // this owner, for example by an attempt whose reply was lost.
      else if (!getOwnerColumn(row).startsWith(entry) && Number(row.remainingMs) > 0) return parseRow(row);
    }
    return undefined;
  }

  async renew(key: string, owner: string, leaseMs: number): Promise<SentAt | undefined> {
    const params = { key, name: toShortName(owner), leaseMs: Math.ceil(leaseMs) };
    const { id, sent } = await this.runner.update('holder', this.sql.renew, params);
    return id === 1n ? sent : undefined;
  }

  async release(
    key: string,
    owner: string,
    { first, used, keepMs, again }: ReleaseParams,
  ): Promise<ReleaseResult | undefined> {
    const name = toShortName(owner);
    const entry = name + ENTRY_END;
    const handOff = async (): Promise<boolean> => {
      const params = { key, name, entry, used, again: again === undefined ? '' : toShortName(again) + ENTRY_END };
      return (await this.runner.update('holder', this.sql.handOff, params)).id === 1n;
    };
    if (keepMs <= 0) {
      if (this.#contendedKeys.has(key) && (await handOff())) return { hasWaiters: false, isHandedOff: true };
      if (await this.#free(key, entry, used, first)) return { hasWaiters: false };
      // Try this even if the handoff above failed: a waiter may have joined since then, and `release` would erase its
      // entry.
      if (await handOff()) return { hasWaiters: false, isHandedOff: true };
    }
    const { id } = await this.runner.update('holder', this.sql.release, { key, name, used, keepMs: Math.ceil(keepMs) });
    return id === 0n ? undefined : { hasWaiters: id === 2n };
  }

  async readStatus(key: string): Promise<RowStatus | undefined> {
    const { row } = await this.runner.select('acquirer', this.sql.readStatus, { key });
    return row && parseRow(row);
  }

  async waitExclusive(key: string, marker: WaitMarker, owner?: string): Promise<RowStatus | undefined> {
    const startedAt = systemClock.mono();
    this.#contendedKeys.add(key);
    const { row: columns } = await this.runner.select('acquirer', this.sql.readStatus, { key });
    const row = columns && parseRow(columns);
    if (columns === undefined || row === undefined || row.remainingMs <= 0) return undefined;
    const names = getOwnerColumn(columns);
    if (owner !== undefined && hasQueue(names)) {
      const name = toShortName(owner);
      const waitersAhead = countWaitersAhead(name, names);
      if (names.includes(name)) return waitersAhead < 0 ? undefined : { ...row, waitersAhead };
      // The TTL of a polling waiter's marker includes the time that it has waited.
      const beforeMs = marker.ttlMs - MARKER_TTL_MS;
      const afterMs = Math.ceil(beforeMs + systemClock.mono() - startedAt);
      const poll = { ...row, ownerLength: names.length, overflowMs: Number(columns.overflowMs), beforeMs, afterMs };
      const step = this.#overflow.nextStep(owner, poll);
      if (step === 'join') return undefined;
      if (step === 'writeOverflowMarker')
        await this.runner.update('acquirer', this.sql.waitForRoom, { key, waitedMs: afterMs });
      // The oldest waiter polls as often as the second in the queue. The others poll as they do behind an older marker.
      if (step === 'waitBehind') return { ...row, wantedMs: Infinity };
      if (step !== 'writeWaitMarker') return { ...row, waitersAhead: 1 };
    }
    const { ttlMs, refreshBelowMs } = capMarkerForRow(row, marker);
    if (row.wantedMs >= refreshBelowMs && row.isWriterWaiting) return row;
    return (await this.runner.update('acquirer', this.sql.waitExclusive, { key, ttlMs: Math.ceil(ttlMs) })).id === 1n
      ? row
      : undefined;
  }

  async dequeue(key: string, owner: string): Promise<boolean> {
    const delimited = ENTRY_END + toShortName(owner) + ENTRY_END;
    return (await this.runner.update('acquirer', this.sql.dequeue, { key, delimited })).id === 1n;
  }

  async acquireShared(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    yieldsToWriters: boolean,
  ): Promise<Grant | RowSnapshot | undefined> {
    // Two holders do not fit in the `owner` column and need the marks table. Check for that table before the first
    // grant.
    await this.marks.ready();
    const params = { key, name: owner, turns, leaseMs: Math.ceil(leaseMs), yieldsToWriters: Number(yieldsToWriters) };
    for (let attempt = 0; attempt < MAX_ACQUIRE_ATTEMPTS; attempt++) {
      const result =
        (await this.runner.grant(this.sql.acquireShared, params, leaseMs)) ??
        (await this.readSnapshot(key, 'acquirer'));
      if (result) return result;
      await this.runner.update('acquirer', this.sql.insertFreeRow, { key });
    }
    return undefined;
  }

  async readSnapshot(key: string, priority: Priority): Promise<RowSnapshot | undefined> {
    await this.marks.ready();
    const { row, sent } = await this.runner.select(priority, this.sql.readSnapshot, {
      key,
      markKey: toHolderListKey(key),
    });
    if (row === undefined) return undefined;
    const column = String(row.owner);
    const owner = isHashed(column) ? String(row.holders) : column;
    // Under READ UNCOMMITTED, the read may see an update in only one of the two tables.
    if (toOwnerColumn(owner) !== column) throw new RowChangedError();
    return { ...parseSnapshot(row, sent, owner), hasOverflowRow: row.holders !== null };
  }

  async swapHolders(
    key: string,
    snapshot: RowSnapshot,
    { owner, expiresAt, turns }: HolderUpdate,
    priority: Priority,
  ): Promise<boolean> {
    const expected = { key, expectedOwner: toOwnerColumn(snapshot.owner), expectedExpiresAt: snapshot.expiresAt };
    const params = { ...expected, owner: toOwnerColumn(owner), expiresAt, turns };
    if (!exceedsOwnerColumn(owner)) return (await this.runner.update(priority, this.sql.swapHolders, params)).id === 1n;
    const mark = { markKey: toHolderListKey(key), holders: owner, markEndsAt: expiresAt + PURGE_IDLE_MS };
    // The statement below joins the overflow row, so that row must exist first.
    if (snapshot.hasOverflowRow !== true) await this.marks.replace(mark.markKey, undefined, '', PURGE_IDLE_MS);
    return (await this.runner.update(priority, this.sql.swapOverflowHolders, { ...params, ...mark })).id === 1n;
  }

  async waitShared(key: string, { owner }: HolderColumns, ttlMs: number): Promise<boolean> {
    const params = { key, expectedOwner: toOwnerColumn(owner), ttlMs: Math.ceil(ttlMs) };
    return (await this.runner.update('acquirer', this.sql.waitShared, params)).id === 1n;
  }

  async expireWriterMarker(key: string, graceMs: number): Promise<void> {
    await this.runner.update('acquirer', this.sql.expireWriterMarker, { key, graceMs });
  }

  listen(): Listener {
    return NOOP_LISTENER;
  }

  async purge(after: string): Promise<string | undefined> {
    const { row } = await this.runner.select('acquirer', this.sql.slice, { after });
    const to = (row?.to as Buffer | undefined)?.toString();
    await this.runner.update('acquirer', this.sql.purge, { after, to: to ?? null });
    return to;
  }

  async ping(): Promise<void> {
    await this.runner.select('acquirer', this.sql.ping, {});
  }

  async close(): Promise<void> {
    await this.runner.close();
  }

  async #free(key: string, entry: string, used: number, first: bigint | undefined): Promise<boolean> {
    const hasWaited = first !== undefined && this.batches?.shouldBatchFree === true;
    if (hasWaited && (await this.batches.free(key, entry, first, used))) return true;
    return (await this.runner.update('holder', this.sql.free, { key, entry, used }, hasWaited)).id === 1n;
  }
}

function getOwnerColumn(row: Columns<'owner'>): string {
  return (row.owner as string | null) ?? '';
}
