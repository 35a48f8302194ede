import { Batches, type Values } from '../pool/batches.js';
import { ContendedKeys } from '../pool/contended-keys.js';
import type { Lane, Lanes } from '../pool/lanes.js';
import {
  type Grant,
  grantOf,
  type Holders,
  isGrant,
  type Listener,
  type LockTable,
  type NextHolders,
  type Return,
  type Returned,
  type Row,
  type Sent,
  type Standing,
  type Wake,
  type Word,
} from '../table/lock-table.js';
import type { MarkTable } from '../marks/mark.table.js';
import { NEXT } from '../table/lock-row.js';
import { aheadOf, hasQueue } from '../table/queue.js';
import { keyHash } from '../waiting/wakes.js';
import { postgresBatch, type SentRow } from './postgres.batch.js';
import type { PgPool, PreparedStatements, SentResult } from './postgres.pool.js';
import type { postgresStatements } from './postgres.statements.js';
import type { WakeChannel } from './wake-channel.js';

/** The notification of a handoff, after the key's hash. Only the owner is read: the token and the expiry are there for older releases. */
const HANDOFF = /^(\S+) \d+ \d+$/;

type Statement = keyof ReturnType<typeof postgresStatements>;

/** The lock table of a PostgreSQL: every statement is a transaction of its own. */
export class PostgresTable implements LockTable {
  readonly #contended = new ContendedKeys();
  readonly #takes: Batches<SentRow>;
  readonly #frees: Batches<SentRow>;

  constructor(
    private readonly pool: PgPool,
    private readonly statements: PreparedStatements<Statement>,
    private readonly lanes: Lanes,
    private readonly wakeChannel: WakeChannel,
    readonly marks: MarkTable,
  ) {
    const batchOf = (statement: Statement) => postgresBatch((columns) => statements.run(statement, columns));
    this.#takes = new Batches(lanes, 'seeker', batchOf('takeMany'));
    this.#frees = new Batches(lanes, 'holder', batchOf('freeMany'));
  }

  async acquire(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    joinsQueue = false,
  ): Promise<Grant | Standing | undefined> {
    const values = [key, owner, turns, Math.ceil(leaseMs)] as const;
    const taking = this.#take(values);
    const taken = taking && (await taking);
    if (taken) return grantOf(bigint(taken.row.at(-1)), taken.sent, turns, leaseMs);
    const answer = answerOf(await this.#seek('acquire', [...values, joinsQueue], taking !== undefined));
    if (!isGrant(answer)) this.#contended.add(key);
    return answer;
  }

  async renew(key: string, owner: string, leaseMs: number): Promise<Sent | undefined> {
    const { rowCount, sent } = await this.#run('holder', 'renew', [key, owner, Math.ceil(leaseMs)]);
    return rowCount === 1 ? sent : undefined;
  }

  async release(key: string, owner: string, { used, keepMs, again }: Return): Promise<Returned | undefined> {
    const freeing = keepMs > 0 ? undefined : this.#free([key, owner, used]);
    if (freeing && (await freeing)) return { wanted: false };
    const { channel } = this.wakeChannel;
    const last = again === undefined ? '' : again + NEXT;
    const values = [key, owner, used, Math.ceil(keepMs), channel, keyHash(key), last];
    const { rows } = await this.lanes.run(
      'holder',
      () => this.statements.run('release', values),
      freeing !== undefined,
    );
    return rows[0] && { wanted: rows[0][0] === true, isPassedOn: rows[0][1] === true };
  }

  async look(key: string): Promise<Row | undefined> {
    const [row] = (await this.#seek('look', [key])).rows;
    return row && rowOf(row);
  }

  async want(key: string, { ms, enoughMs }: Word, owner = ''): Promise<Row | undefined> {
    this.#contended.add(key);
    const { rows, sent } = await this.#seek('want', [key, Math.ceil(ms), Math.ceil(enoughMs), owner]);
    const [found] = rows;
    const row = found?.[8] === true ? standingOf(found, sent) : undefined;
    if (row === undefined || row.remainingMs <= 0) return undefined;
    if (owner === '' || !hasQueue(row.owner)) return row;
    const ahead = aheadOf(owner, row.owner);
    return ahead < 0 ? undefined : { ...row, ahead };
  }

  async leave(key: string, owner: string): Promise<boolean> {
    return (await this.#seek('leave', [key, owner])).rowCount === 1;
  }

  share(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    givesWay: boolean,
  ): Promise<Grant | Standing | undefined> {
    return this.#seek('share', [key, owner, turns, Math.ceil(leaseMs), givesWay]).then(answerOf);
  }

  async survey(key: string, lane: Lane): Promise<Standing | undefined> {
    const { rows, sent } = await this.#run(lane, 'survey', [key]);
    return rows[0] && standingOf(rows[0], sent);
  }

  async swap(key: string, seen: Holders, next: NextHolders, lane: Lane): Promise<boolean> {
    const { owner, expiresAt, turns, isLasting, isTold } = next;
    const telling = [isTold, this.wakeChannel.channel, keyHash(key)];
    const values = [key, seen.owner, seen.expiresAt, owner, expiresAt, turns, !isLasting, ...telling];
    return (await this.#run(lane, 'swap', values)).rowCount === 1;
  }

  async ask(key: string, { owner }: Holders, ms: number): Promise<boolean> {
    return (await this.#seek('ask', [key, owner, Math.ceil(ms)])).rowCount === 1;
  }

  async withdraw(key: string, graceMs: number): Promise<void> {
    await this.#seek('withdraw', [key, graceMs, this.wakeChannel.channel, keyHash(key)]);
  }

  listen(key: string, wake: Wake): Listener {
    return this.wakeChannel.listen(keyHash(key), (more = '') => {
      this.#contended.add(key);
      wake(HANDOFF.exec(more)?.[1]);
    });
  }

  async purge(after: string): Promise<string | undefined> {
    const to = (await this.#seek('slice', [after])).rows[0]?.[0] as string | undefined;
    await this.#seek('purge', [after, to ?? null]);
    return to;
  }

  async ping(): Promise<void> {
    await this.#seek('ping', []);
  }

  async close(): Promise<void> {
    this.wakeChannel.close();
    await this.pool.end();
  }

  /** Tries a batch or `take`. The last column is the first token. Returns `undefined` at once if it sends nothing. */
  #take(values: Values): Promise<SentRow | undefined> | undefined {
    if (this.#takes.isUseful) return this.#takes.add(...values);
    if (this.#contended.has(values[0])) return undefined;
    return this.#seek('take', values).then(({ rows: [row], sent }) => row && { row, sent });
  }

  /** Tries a batch or `free`, and tells whether the key was released. Returns `undefined` at once if it sends nothing. */
  #free(values: Values): Promise<boolean> | undefined {
    if (this.#frees.isUseful) return this.#frees.add(...values).then((row) => row !== undefined);
    if (this.#contended.has(values[0])) return undefined;
    return this.#run('holder', 'free', values).then(({ rowCount }) => rowCount === 1);
  }

  #seek(statement: Statement, values: readonly unknown[], hasWaited = false): Promise<SentResult> {
    return this.lanes.run('seeker', () => this.statements.run(statement, values), hasWaited);
  }

  #run(lane: Lane, statement: Statement, values: readonly unknown[]): Promise<SentResult> {
    return this.lanes.run(lane, () => this.statements.run(statement, values));
  }
}

/** Reads the result of `acquire` or `share`. */
function answerOf({ rows: [row], sent }: SentResult): Grant | Standing | undefined {
  if (row === undefined) return undefined;
  const [remainingMs, wantedMs, last, , , first] = row;
  if (wantedMs !== null) return standingOf(row, sent);
  return { sent, first: bigint(first), last: bigint(last), remainingMs: Number(remainingMs) };
}

function rowOf([remainingMs, wantedMs, last, isShared, isWantedAlone]: readonly unknown[]): Row {
  return {
    remainingMs: Number(remainingMs),
    wantedMs: Number(wantedMs),
    last: bigint(last),
    isShared: isShared === true,
    isWantedAlone: isWantedAlone === true,
  };
}

function standingOf(row: readonly unknown[], sent: Sent): Standing {
  const [first, expiresAt, owner] = row.slice(5);
  return { ...rowOf(row), sent, firstToken: bigint(first), expiresAt: Number(expiresAt), owner: String(owner) };
}

/** pg gives bigints as strings, unless the application has told it otherwise. */
function bigint(value: unknown): bigint {
  return BigInt(value as string | number | bigint);
}
