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
import type { SqliteHandle, SqliteStatement, SqliteValue } from './engines/sqlite.handle.js';
import { wordIn } from '../waiting/polling.js';
import { sqliteStatements } from './sqlite.statements.js';
import type { WakeFiles } from './wake-files.js';

type Statements = Readonly<Record<keyof ReturnType<typeof sqliteStatements>, SqliteStatement>>;

/** Statements that are prepared once. */
export class SqliteTable implements LockTable {
  readonly #statements: Statements;

  constructor(
    private readonly handle: SqliteHandle,
    private readonly wakeFiles: WakeFiles,
    table: string,
    readonly marks: MarkTable,
  ) {
    this.#statements = mapValues(sqliteStatements(table), (sql) => handle.prepare(sql));
  }

  acquire(key: string, owner: string, turns: number, leaseMs: number): Grant | Row | undefined {
    return this.#grant('acquire', key, owner, turns, leaseMs) ?? this.look(key);
  }

  share(key: string, owner: string, turns: number, leaseMs: number, givesWay: boolean): Grant | Standing | undefined {
    return this.#grant('share', key, owner, turns, leaseMs, Number(givesWay)) ?? this.survey(key);
  }

  renew(key: string, owner: string, leaseMs: number): Sent | undefined {
    const sent = systemClock.mono();
    return this.#statements.renew.run(Math.ceil(leaseMs), key, owner).changes === 1 ? sent : undefined;
  }

  release(key: string, owner: string, { used, keepMs }: Return): Returned | undefined {
    const keep = Math.ceil(keepMs);
    const [row] = this.#statements.release.all(used, keep, keep, key, owner) as [number][];
    if (row === undefined) return undefined;
    const wanted = row[0] > 0;
    if (wanted) this.wakeFiles.tell(key);
    return { wanted };
  }

  look(key: string): Row | undefined {
    const [row] = this.#statements.look.all(key) as RowValues[];
    return row && rowOf(row);
  }

  survey(key: string): Standing | undefined {
    const sent = systemClock.mono();
    const [row] = this.#statements.survey.all(key) as [...RowValues, number, number, string][];
    if (row === undefined) return undefined;
    const [first, expiresAt, owner] = row.slice(5) as [number, number, string];
    return { ...rowOf(row), sent, firstToken: BigInt(first), expiresAt, owner };
  }

  swap(key: string, seen: Holders, { owner, expiresAt, turns, isTold }: NextHolders): boolean {
    const [row] = this.#statements.swap.all(owner, expiresAt, turns, turns, key, seen.owner, seen.expiresAt);
    if (isTold && row?.[0] === 1) this.wakeFiles.tell(key);
    return row !== undefined;
  }

  ask(key: string, { owner }: Holders, ms: number): boolean {
    return this.#statements.ask.run(Math.ceil(ms), key, owner).changes === 1;
  }

  withdraw(key: string, graceMs: number): void {
    if (this.#statements.withdraw.run(graceMs, key, graceMs).changes === 1) this.wakeFiles.tell(key);
  }

  want(key: string, word: Word): Row | undefined {
    const row = this.look(key);
    if (row === undefined || row.remainingMs <= 0) return undefined;
    const { ms, enoughMs } = wordIn(row, word);
    if (row.wantedMs >= enoughMs && row.isWantedAlone) return row;
    return this.#statements.want.run(Math.ceil(ms), key).changes === 1 ? row : undefined;
  }

  listen(key: string, wake: () => void): Listener {
    return this.wakeFiles.listen(key, wake);
  }

  purge(after: string): string | undefined {
    const to = this.#statements.slice.all(after)[0]?.[0] as string | undefined;
    this.#statements.purge.run(after, to ?? null, to ?? null);
    return to;
  }

  ping(): void {
    this.#statements.ping.all();
  }

  close(): void {
    this.wakeFiles.close();
    this.handle.close();
  }

  #grant(
    statement: 'acquire' | 'share',
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    ...more: readonly number[]
  ): Grant | undefined {
    const sent = systemClock.mono();
    const values = [key, owner, turns, Math.ceil(leaseMs), ...more];
    const [row] = this.#statements[statement].all(...values) as [number, number, number][];
    return row && { sent, first: BigInt(row[0]), last: BigInt(row[1]), remainingMs: row[2] };
  }
}

/** Of `look`, and the first ones of `survey`. */
type RowValues = [remainingMs: number, wantedMs: number, last: number, isShared: number, isWantedAlone: number];

function rowOf([remainingMs, wantedMs, last, isShared, isWantedAlone]: readonly [...RowValues, ...SqliteValue[]]): Row {
  return {
    ...{ remainingMs, wantedMs, last: BigInt(last) },
    ...{ isShared: isShared === 1, isWantedAlone: isWantedAlone === 1 },
  };
}

function mapValues<K extends string, V, W>(record: Readonly<Record<K, V>>, map: (value: V) => W): Record<K, W> {
  return Object.fromEntries(Object.entries<V>(record).map(([key, value]) => [key, map(value)])) as Record<K, W>;
}
