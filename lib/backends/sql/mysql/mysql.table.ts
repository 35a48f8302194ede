import { RowChangedError } from '../../../sql-common/diagnosis.js';
import { ContendedKeys } from '../pool/contended-keys.js';
import type { Priority } from '../pool/connection-scheduler.js';
import { PURGE_IDLE_MS, ENTRY_END } from '../table/lock-row.js';
import type {
  Grant,
  HolderColumns,
  Listener,
  LockTable,
  HolderUpdate,
  ReleaseParams,
  ReleaseResult,
  RowStatus,
  SentAt,
  RowSnapshot,
  WaitMarker,
} from '../table/lock-table.js';
import type { MarkTable } from '../marks/mark.table.js';
import { capMarkerForRow } from '../waiting/poll-schedule.js';
import { countWaitersAhead, hasQueue } from '../table/queue.js';
import { parseRow, parseSnapshot } from '../table/common.statements.js';
import type { Columns } from '../table/statement.js';
import type { MariadbBatches } from './mariadb.batches.js';
import type { MysqlRunner } from './mysql.runner.js';
import type { mysqlStatements } from './mysql.statements.js';
import {
  toOwnerColumn,
  isHashed,
  exceedsOwnerColumn,
  toHolderListKey,
  toShortName,
  MAX_LENGTH_TO_JOIN,
} from './owner-column.js';

/** Attempts at a grant. A new key needs two, or three if its owner changes meanwhile. */
const ROUNDS = 3;
/** MySQL has no notifications, so waiters poll. */
const DEAF: Listener = { isListening: false, close: () => undefined };

/** The lock table of a MySQL or MariaDB: every statement is a transaction of its own. */
export class MysqlTable implements LockTable {
  readonly #contended = new ContendedKeys();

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
    };
    const isQuiet = !this.#contended.has(key);
    if (isQuiet) {
      const hasWaited = this.batches?.shouldBatchTake === true;
      const batched = hasWaited && (await this.batches.take(key, entry, turns, leaseMs));
      const taken = batched || (await this.runner.grant(this.sql.take, params, leaseMs, hasWaited));
      if (taken) return taken;
    }
    for (let round = 0; round < ROUNDS; round++) {
      // After a refused `take`, a caller that will not queue only needs to read the row.
      const isRefused = round === 0 && isQuiet && !joinsQueue;
      const grant = !isRefused && (await this.runner.grant(this.sql.acquire, params, leaseMs));
      if (grant) return grant;
      const { row } = await this.runner.select('seeker', this.sql.look, { key });
      if (row === undefined) await this.runner.update('seeker', this.sql.create, { key });
      // Otherwise try again: the key has become free, or an earlier attempt of this owner was granted and its reply was lost.
      else if (!ownerIn(row).startsWith(entry) && Number(row.remainingMs) > 0) return parseRow(row);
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
    const passOn = async (): Promise<boolean> => {
      const params = { key, name, entry, used, again: again === undefined ? '' : toShortName(again) + ENTRY_END };
      return (await this.runner.update('holder', this.sql.passOn, params)).id === 1n;
    };
    if (keepMs <= 0) {
      if (this.#contended.has(key) && (await passOn())) return { hasWaiters: false, isHandedOff: true };
      if (await this.#free(key, entry, used, first)) return { hasWaiters: false };
      // Also for a contended key: a waiter may have joined since the first attempt, and `release` would erase its entry.
      if (await passOn()) return { hasWaiters: false, isHandedOff: true };
    }
    const { id } = await this.runner.update('holder', this.sql.release, { key, name, used, keepMs: Math.ceil(keepMs) });
    return id === 0n ? undefined : { hasWaiters: id === 2n };
  }

  async readStatus(key: string): Promise<RowStatus | undefined> {
    const { row } = await this.runner.select('seeker', this.sql.look, { key });
    return row && parseRow(row);
  }

  async waitExclusive(key: string, word: WaitMarker, owner?: string): Promise<RowStatus | undefined> {
    this.#contended.add(key);
    const { row: found } = await this.runner.select('seeker', this.sql.look, { key });
    const row = found && parseRow(found);
    if (found === undefined || row === undefined || row.remainingMs <= 0) return undefined;
    const names = ownerIn(found);
    if (owner !== undefined && hasQueue(names)) {
      const name = toShortName(owner);
      const ahead = countWaitersAhead(name, names);
      if (names.includes(name)) return ahead < 0 ? undefined : { ...row, waitersAhead: ahead };
      if (names.length <= MAX_LENGTH_TO_JOIN) return undefined;
    }
    const { ttlMs: ms, refreshBelowMs: enoughMs } = capMarkerForRow(row, word);
    if (row.wantedMs >= enoughMs && row.isWriterWaiting) return row;
    return (await this.runner.update('seeker', this.sql.want, { key, ms: Math.ceil(ms) })).id === 1n ? row : undefined;
  }

  async dequeue(key: string, owner: string): Promise<boolean> {
    const delimited = ENTRY_END + toShortName(owner) + ENTRY_END;
    return (await this.runner.update('seeker', this.sql.leave, { key, delimited })).id === 1n;
  }

  async acquireShared(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    givesWay: boolean,
  ): Promise<Grant | RowSnapshot | undefined> {
    // A second holder needs the table of marks, so it is prepared before the first grant.
    await this.marks.ready();
    const params = { key, name: owner, turns, leaseMs: Math.ceil(leaseMs), givesWay: Number(givesWay) };
    for (let round = 0; round < ROUNDS; round++) {
      const answer =
        (await this.runner.grant(this.sql.share, params, leaseMs)) ?? (await this.readSnapshot(key, 'seeker'));
      if (answer) return answer;
      await this.runner.update('seeker', this.sql.create, { key });
    }
    return undefined;
  }

  async readSnapshot(key: string, lane: Priority): Promise<RowSnapshot | undefined> {
    await this.marks.ready();
    const { row, sent } = await this.runner.select(lane, this.sql.survey, { key, markKey: toHolderListKey(key) });
    if (row === undefined) return undefined;
    const column = String(row.owner);
    const owner = isHashed(column) ? String(row.holders) : column;
    // Under READ UNCOMMITTED the server may show only one half of a change.
    if (toOwnerColumn(owner) !== column) throw new RowChangedError();
    return { ...parseSnapshot(row, sent, owner), hasOverflowRow: row.holders !== null };
  }

  async swapHolders(
    key: string,
    seen: RowSnapshot,
    { owner, expiresAt, turns }: HolderUpdate,
    lane: Priority,
  ): Promise<boolean> {
    const expected = { key, seenOwner: toOwnerColumn(seen.owner), seenExpiresAt: seen.expiresAt };
    const params = { ...expected, owner: toOwnerColumn(owner), expiresAt, turns };
    if (!exceedsOwnerColumn(owner)) return (await this.runner.update(lane, this.sql.swap, params)).id === 1n;
    const mark = { markKey: toHolderListKey(key), holders: owner, markEndsAt: expiresAt + PURGE_IDLE_MS };
    if (seen.hasOverflowRow !== true) await this.marks.replace(mark.markKey, undefined, '', PURGE_IDLE_MS);
    return (await this.runner.update(lane, this.sql.swapLong, { ...params, ...mark })).id === 1n;
  }

  async waitShared(key: string, { owner }: HolderColumns, ms: number): Promise<boolean> {
    const params = { key, seenOwner: toOwnerColumn(owner), ms: Math.ceil(ms) };
    return (await this.runner.update('seeker', this.sql.ask, params)).id === 1n;
  }

  async expireWriterMarker(key: string, graceMs: number): Promise<void> {
    await this.runner.update('seeker', this.sql.withdraw, { key, graceMs });
  }

  listen(): Listener {
    return DEAF;
  }

  async purge(after: string): Promise<string | undefined> {
    const { row } = await this.runner.select('seeker', this.sql.slice, { after });
    const to = (row?.to as Buffer | undefined)?.toString();
    await this.runner.update('seeker', this.sql.purge, { after, to: to ?? null });
    return to;
  }

  async ping(): Promise<void> {
    await this.runner.select('seeker', this.sql.ping, {});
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

function ownerIn(row: Columns<'owner'>): string {
  return (row.owner as string | null) ?? '';
}
