import { systemClock } from '../../../core/clock.js';
import type { Lane, Lanes } from '../lanes.js';
import { OvertakenError } from '../diagnosis.js';
import { IDLE_MS, NEXT } from '../lock-row.js';
import {
  type Grant,
  grantOf,
  type Holders,
  type Listener,
  type LockTable,
  type NextHolders,
  type Return,
  type Returned,
  type Row,
  type Sent,
  type Standing,
  type Word,
} from '../lock-table.js';
import type { MarkTable } from '../marks/mark.table.js';
import { wordIn } from '../polling.js';
import { aheadOf, hasQueue } from '../queue.js';
import { columnOf, isElsewhere, isLong, markOf } from './long-owner.js';
import type { MysqlPool } from './mysql.pool.js';
import type { mysqlStatements } from './mysql.statements.js';
import { ShortMemory } from '../short-memory.js';
import { hasRoom, nameOf, ROOM } from './short-name.js';

type Statements = ReturnType<typeof mysqlStatements>;

/** For a key that is new, and once more for one that changes hands between two statements. */
const ROUNDS = 3;

/** Who has waited for a key will mostly do so again. */
const AWAITED_MS = 1_000;

/** MySQL cannot tell anybody anything: waiters look. */
const DEAF: Listener = { hears: false, close: () => undefined };

/** The lock table of a MySQL or MariaDB: every statement is a transaction of its own. */
export class MysqlTable implements LockTable {
  /** Keys that somebody has waited for lately. */
  readonly #awaited = new ShortMemory<true>();

  constructor(
    private readonly pool: MysqlPool,
    private readonly statements: Statements,
    private readonly lanes: Lanes,
    readonly marks: MarkTable,
  ) {}

  async acquire(key: string, owner: string, turns: number, leaseMs: number): Promise<Grant | Row | undefined> {
    const name = nameOf(owner);
    const ended = name + NEXT;
    for (let round = 0; round < ROUNDS; round++) {
      const isQuiet = round === 0 && !this.#awaited.has(key);
      const grant = await (isQuiet
        ? this.#take(key, ended, turns, leaseMs)
        : this.#grant('acquire', [name, ended, ended, key, name], name, turns, leaseMs));
      if (grant) return grant;
      const [row] = await this.#rows('look', [key]);
      if (row === undefined) await this.#update('seeker', 'create', [key]);
      // Else it has become free in between, or our own request whose answer was lost has come through.
      else if (!ownerIn(row).startsWith(ended) && Number(row[0]) > 0) return rowOf(row);
    }
    return undefined;
  }

  async share(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    givesWay: boolean,
  ): Promise<Grant | Standing | undefined> {
    // Before there is somebody beside whom no second one has a place.
    await this.marks.ready();
    for (let round = 0; round < ROUNDS; round++) {
      const where = [owner, key, Number(givesWay), owner];
      const answer = (await this.#grant('share', where, owner, turns, leaseMs)) ?? (await this.survey(key, 'seeker'));
      if (answer) return answer;
      await this.#update('seeker', 'create', [key]);
    }
    return undefined;
  }

  async survey(key: string, lane: Lane): Promise<Standing | undefined> {
    await this.marks.ready();
    const { answer, sent } = await this.#run(lane, 'survey', [markOf(key), key]);
    const [row] = answer as readonly (readonly unknown[])[];
    if (row === undefined) return undefined;
    const [column, first, expiresAt, text] = row.slice(5).map(String) as [string, string, string, string];
    const owner = isElsewhere(column) ? text : column;
    // The server may read without order what another has not committed yet.
    if (columnOf(owner) !== column) throw new OvertakenError();
    const hasPlace = row[8] !== null;
    return { ...rowOf(row), sent, owner, firstToken: BigInt(first), expiresAt: Number(expiresAt), hasPlace };
  }

  async swap(key: string, seen: Standing, next: NextHolders, lane: Lane): Promise<boolean> {
    const { owner, expiresAt, turns } = next;
    const change = [turns, turns, expiresAt, columnOf(owner)];
    const where = [key, columnOf(seen.owner), seen.expiresAt];
    if (!isLong(owner)) return (await this.#update(lane, 'swap', [...change, ...where])).id === 1n;
    const mark = markOf(key);
    if (seen.hasPlace !== true) await this.marks.replace(mark, undefined, '', IDLE_MS);
    const values = [mark, ...change, owner, expiresAt + IDLE_MS, ...where];
    return (await this.#update(lane, 'swapLong', values)).id === 1n;
  }

  async ask(key: string, { owner }: Holders, ms: number): Promise<boolean> {
    return (await this.#update('seeker', 'ask', [Math.ceil(ms), key, columnOf(owner)])).id === 1n;
  }

  async withdraw(key: string, graceMs: number): Promise<void> {
    await this.#update('seeker', 'withdraw', [graceMs, key, graceMs]);
  }

  async renew(key: string, owner: string, leaseMs: number, written?: () => void): Promise<Sent | undefined> {
    const lease = Math.ceil(leaseMs);
    const { id, sent } = await this.#update('holder', 'renew', [lease, lease, key, nameOf(owner)], written);
    return id === 1n ? sent : undefined;
  }

  async release(key: string, owner: string, { used, keepMs, again }: Return): Promise<Returned | undefined> {
    const name = nameOf(owner);
    const ended = name + NEXT;
    const free = async (): Promise<boolean> => (await this.#update('holder', 'free', [used, key, ended])).id === 1n;
    const passOn = async (): Promise<boolean> => {
      const last = again === undefined ? '' : nameOf(again) + NEXT;
      return (await this.#update('holder', 'passOn', [used, used, last, last, key, name, ended])).id === 1n;
    };
    if (keepMs <= 0) {
      const isAwaited = this.#awaited.has(key);
      if (isAwaited && (await passOn())) return { wanted: false, isPassedOn: true };
      if (await free()) return { wanted: false };
      if (!isAwaited && (await passOn())) return { wanted: false, isPassedOn: true };
    }
    const keep = Math.ceil(keepMs);
    const { id } = await this.#update('holder', 'release', [used, keep, keep, key, name]);
    return id === 0n ? undefined : { wanted: id === 2n };
  }

  async look(key: string): Promise<Row | undefined> {
    const [row] = await this.#rows('look', [key]);
    return row && rowOf(row);
  }

  async want(key: string, word: Word, owner?: string): Promise<Grant | Row | undefined> {
    this.#awaited.keep(key, true, systemClock.mono() + AWAITED_MS);
    const { answer, sent } = await this.#run('seeker', 'look', [key]);
    const [found] = answer as readonly (readonly unknown[])[];
    const row = found && rowOf(found);
    if (found === undefined || row === undefined || row.remainingMs <= 0) return undefined;
    const names = ownerIn(found);
    if (owner !== undefined && hasQueue(names)) {
      const name = nameOf(owner);
      const ahead = aheadOf(name, names);
      if (ahead < 0) return { ...row, sent, first: BigInt(found[6] as string) };
      if (names.includes(name)) return { ...row, ahead };
      if (hasRoom(names)) return (await this.#join(key, name + NEXT)) ? { ...row, ahead } : undefined;
    }
    const { ms, enoughMs } = wordIn(row, word);
    if (row.wantedMs >= enoughMs && row.isWantedAlone) return row;
    return (await this.#update('seeker', 'want', [Math.ceil(ms), key])).id === 1n ? row : undefined;
  }

  async leave(key: string, owner: string): Promise<boolean> {
    const name = NEXT + nameOf(owner) + NEXT;
    return (await this.#update('seeker', 'leave', [name, key, name])).id === 1n;
  }

  listen(): Listener {
    return DEAF;
  }

  async purge(after: string): Promise<string | undefined> {
    const [row] = await this.#rows('slice', [after]);
    const to = (row?.[0] as Buffer | undefined)?.toString();
    await this.#update('seeker', 'purge', [after, to ?? null, to ?? null]);
    return to;
  }

  async ping(): Promise<void> {
    await this.#rows('ping', []);
  }

  async close(): Promise<void> {
    await this.pool.close();
  }

  async #join(key: string, name: string): Promise<boolean> {
    return (await this.#update('seeker', 'join', [name, key, name, ROOM])).id === 1n;
  }

  async #take(key: string, owner: string, turns: number, leaseMs: number): Promise<Grant | undefined> {
    const claim = [owner, turns, Math.ceil(leaseMs)];
    const { id: first, sent } = await this.#update('seeker', 'take', [key, ...claim, ...claim]);
    return first > 1n ? grantOf(first, sent, turns, leaseMs) : undefined;
  }

  async #grant(
    statement: 'acquire' | 'share',
    where: readonly unknown[],
    owner: string,
    turns: number,
    leaseMs: number,
  ): Promise<Grant | undefined> {
    const lease = Math.ceil(leaseMs);
    const values = [owner, owner, turns, turns, lease, lease, ...where];
    const { id: first, sent } = await this.#update('seeker', statement, values);
    return first > 0n ? grantOf(first, sent, turns, leaseMs) : undefined;
  }

  async #rows(statement: keyof Statements, values: readonly unknown[]): Promise<readonly (readonly unknown[])[]> {
    return (await this.#run('seeker', statement, values)).answer as readonly (readonly unknown[])[];
  }

  /** `id`: what the statement has put into LAST_INSERT_ID(), 0 when it found no row. */
  async #update(
    lane: Lane,
    statement: keyof Statements,
    values: readonly unknown[],
    written?: () => void,
  ): Promise<{ readonly id: bigint; readonly sent: Sent }> {
    const { answer, sent } = await this.#run(lane, statement, values, written);
    return { id: BigInt((answer as { readonly insertId: number | string }).insertId), sent };
  }

  #run(
    lane: Lane,
    statement: keyof Statements,
    values: readonly unknown[],
    written?: () => void,
  ): ReturnType<MysqlPool['execute']> {
    return this.lanes.run(lane, () => this.pool.execute(this.statements[statement], values, written));
  }
}

function ownerIn(row: readonly unknown[]): string {
  return (row[5] as string | null) ?? '';
}

function rowOf([remainingMs, wantedMs, last, isShared, isWantedAlone]: readonly unknown[]): Row {
  return {
    remainingMs: Number(remainingMs),
    wantedMs: Number(wantedMs),
    last: BigInt(last as string),
    isShared: Number(isShared) === 1,
    isWantedAlone: Number(isWantedAlone) === 1,
  };
}
