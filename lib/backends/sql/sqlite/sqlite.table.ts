import { systemClock } from '../../../core/time/clock.js';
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
import { parseRow, parseSnapshot, parseToken } from '../table/common.statements.js';
import type { Params, Statement } from '../table/statement.js';
import { capMarkerForRow } from '../waiting/poll-schedule.js';
import type { SqliteRunner } from './sqlite.runner.js';
import type { sqliteStatements } from './sqlite.statements.js';
import type { WakeFiles } from './wake-files.js';

/** The lock table in a SQLite file. Every method is synchronous. */
export class SqliteTable implements LockTable {
  constructor(
    private readonly sql: ReturnType<typeof sqliteStatements>,
    private readonly runner: SqliteRunner,
    private readonly wakeFiles: WakeFiles,
    readonly marks: MarkTable,
  ) {
    // Prepare every statement now, so that a table with the wrong columns fails when the file is opened.
    for (const statement of Object.values(sql)) runner.prepare(statement);
  }

  acquire(key: string, owner: string, turns: number, leaseMs: number): Grant | RowStatus | undefined {
    return (
      this.#runAcquire(this.sql.acquire, { key, owner, turns, leaseMs: Math.ceil(leaseMs) }) ?? this.readStatus(key)
    );
  }

  acquireShared(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    yieldsToWriters: boolean,
  ): Grant | RowSnapshot | undefined {
    const params = { key, owner, turns, leaseMs: Math.ceil(leaseMs), yieldsToWriters: Number(yieldsToWriters) };
    return this.#runAcquire(this.sql.acquireShared, params) ?? this.readSnapshot(key);
  }

  renew(key: string, owner: string, leaseMs: number): SentAt | undefined {
    const sent = systemClock.mono();
    return this.runner.update(this.sql.renew, { key, owner, leaseMs: Math.ceil(leaseMs) }) ? sent : undefined;
  }

  release(key: string, owner: string, { used, keepMs }: ReleaseParams): ReleaseResult | undefined {
    const row = this.runner.get(this.sql.release, { key, owner, used, keepMs: Math.ceil(keepMs) });
    if (row === undefined) return undefined;
    const hasWaiters = Number(row.wantedUntil) > 0;
    if (hasWaiters) this.wakeFiles.notify(key);
    return { hasWaiters };
  }

  readStatus(key: string): RowStatus | undefined {
    const row = this.runner.get(this.sql.readStatus, { key });
    return row && parseRow(row);
  }

  readSnapshot(key: string): RowSnapshot | undefined {
    const sent = systemClock.mono();
    const row = this.runner.get(this.sql.readSnapshot, { key });
    return row && parseSnapshot(row, sent);
  }

  swapHolders(key: string, expected: HolderColumns, next: HolderUpdate): boolean {
    const row = this.runner.get(this.sql.swapHolders, {
      key,
      expectedOwner: expected.owner,
      expectedExpiresAt: expected.expiresAt,
      ...next,
    });
    if (next.shouldNotify && row?.hasWaiters === 1) this.wakeFiles.notify(key);
    return row !== undefined;
  }

  waitShared(key: string, { owner }: HolderColumns, ttlMs: number): boolean {
    return this.runner.update(this.sql.waitShared, { key, expectedOwner: owner, ttlMs: Math.ceil(ttlMs) });
  }

  expireWriterMarker(key: string, graceMs: number): void {
    if (this.runner.update(this.sql.expireWriterMarker, { key, graceMs })) this.wakeFiles.notify(key);
  }

  waitExclusive(key: string, marker: WaitMarker): RowStatus | undefined {
    const row = this.readStatus(key);
    if (row === undefined || row.remainingMs <= 0) return undefined;
    const { ttlMs, refreshBelowMs } = capMarkerForRow(row, marker);
    if (row.wantedMs >= refreshBelowMs && row.isWriterWaiting) return row;
    return this.runner.update(this.sql.waitExclusive, { key, ttlMs: Math.ceil(ttlMs) }) ? row : undefined;
  }

  listen(key: string, wake: () => void): Listener {
    return this.wakeFiles.listen(key, wake);
  }

  purge(after: string): string | undefined {
    const to = this.runner.get(this.sql.slice, { after })?.to as string | undefined;
    this.runner.update(this.sql.purge, { after, to: to ?? null });
    return to;
  }

  ping(): void {
    this.runner.get(this.sql.ping, {});
  }

  close(): void {
    this.wakeFiles.close();
    this.runner.handle.close();
  }

  #runAcquire<P extends string>(
    statement: Statement<P, 'first' | 'last' | 'remainingMs'>,
    params: Params<NoInfer<P>>,
  ): Grant | undefined {
    const sent = systemClock.mono();
    const row = this.runner.get(statement, params);
    return (
      row && { sent, first: parseToken(row.first), last: parseToken(row.last), remainingMs: Number(row.remainingMs) }
    );
  }
}
