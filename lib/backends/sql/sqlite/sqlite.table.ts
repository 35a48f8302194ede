import { systemClock } from '../../../core/util/clock.js';
import type {
  Grant,
  Holders,
  Listener,
  LockTable,
  NextHolders,
  Return,
  Returned,
  Row,
  Sent,
  Standing,
  Word,
} from '../table/lock-table.js';
import type { MarkTable } from '../marks/mark.table.js';
import { rowOf, standingOf, tokenOf } from '../table/common.statements.js';
import type { Params, Statement } from '../table/statement.js';
import { wordIn } from '../waiting/polling.js';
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
    // A table with other columns fails here, when the file is opened.
    for (const statement of Object.values(sql)) runner.prepare(statement);
  }

  acquire(key: string, owner: string, turns: number, leaseMs: number): Grant | Row | undefined {
    return this.#grant(this.sql.acquire, { key, owner, turns, leaseMs: Math.ceil(leaseMs) }) ?? this.look(key);
  }

  share(key: string, owner: string, turns: number, leaseMs: number, givesWay: boolean): Grant | Standing | undefined {
    const params = { key, owner, turns, leaseMs: Math.ceil(leaseMs), givesWay: Number(givesWay) };
    return this.#grant(this.sql.share, params) ?? this.survey(key);
  }

  renew(key: string, owner: string, leaseMs: number): Sent | undefined {
    const sent = systemClock.mono();
    return this.runner.update(this.sql.renew, { key, owner, leaseMs: Math.ceil(leaseMs) }) ? sent : undefined;
  }

  release(key: string, owner: string, { used, keepMs }: Return): Returned | undefined {
    const row = this.runner.get(this.sql.release, { key, owner, used, keepMs: Math.ceil(keepMs) });
    if (row === undefined) return undefined;
    const wanted = Number(row.wantedUntil) > 0;
    if (wanted) this.wakeFiles.tell(key);
    return { wanted };
  }

  look(key: string): Row | undefined {
    const row = this.runner.get(this.sql.look, { key });
    return row && rowOf(row);
  }

  survey(key: string): Standing | undefined {
    const sent = systemClock.mono();
    const row = this.runner.get(this.sql.survey, { key });
    return row && standingOf(row, sent);
  }

  swap(key: string, seen: Holders, next: NextHolders): boolean {
    const row = this.runner.get(this.sql.swap, { key, seenOwner: seen.owner, seenExpiresAt: seen.expiresAt, ...next });
    if (next.isTold && row?.wanted === 1) this.wakeFiles.tell(key);
    return row !== undefined;
  }

  ask(key: string, { owner }: Holders, ms: number): boolean {
    return this.runner.update(this.sql.ask, { key, seenOwner: owner, ms: Math.ceil(ms) });
  }

  withdraw(key: string, graceMs: number): void {
    if (this.runner.update(this.sql.withdraw, { key, graceMs })) this.wakeFiles.tell(key);
  }

  want(key: string, word: Word): Row | undefined {
    const row = this.look(key);
    if (row === undefined || row.remainingMs <= 0) return undefined;
    const { ms, enoughMs } = wordIn(row, word);
    if (row.wantedMs >= enoughMs && row.isWantedAlone) return row;
    return this.runner.update(this.sql.want, { key, ms: Math.ceil(ms) }) ? row : undefined;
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

  #grant<P extends string>(
    statement: Statement<P, 'first' | 'last' | 'remainingMs'>,
    params: Params<NoInfer<P>>,
  ): Grant | undefined {
    const sent = systemClock.mono();
    const row = this.runner.get(statement, params);
    return row && { sent, first: tokenOf(row.first), last: tokenOf(row.last), remainingMs: Number(row.remainingMs) };
  }
}
