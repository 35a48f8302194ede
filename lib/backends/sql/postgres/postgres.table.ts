import { Batches } from '../pool/batches.js';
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
import { rowOf, type StandingColumn, standingOf, tokenOf } from '../table/common.statements.js';
import type { Columns, Params, Statement } from '../table/statement.js';
import { keyHash } from '../waiting/wakes.js';
import { postgresBatch, type SentRow } from './postgres.batch.js';
import type { PgPool, PreparedStatements, SentResult } from './postgres.pool.js';
import type { postgresStatements } from './postgres.statements.js';
import type { WakeChannel } from './wake-channel.js';

/** The notification of a handoff, after the key's hash. Only the owner is read: the token and the expiry are there for older releases. */
const HANDOFF = /^(\S+) \d+ \d+$/;

type Taken = SentRow<'first'>;

/** The lock table of a PostgreSQL: every statement is a transaction of its own. */
export class PostgresTable implements LockTable {
  readonly #contended = new ContendedKeys();
  readonly #takes: Batches<Taken>;
  readonly #frees: Batches<unknown>;

  constructor(
    private readonly pool: PgPool,
    private readonly sql: ReturnType<typeof postgresStatements>,
    private readonly prepared: PreparedStatements,
    private readonly lanes: Lanes,
    private readonly wakeChannel: WakeChannel,
    readonly marks: MarkTable,
  ) {
    const takeMany = postgresBatch<'first'>(([keys = [], owners = [], turns = [], leasesMs = []]) =>
      prepared.run(sql.takeMany, { keys, owners, turns, leasesMs }),
    );
    const freeMany = postgresBatch(([keys = [], owners = [], used = []]) =>
      prepared.run(sql.freeMany, { keys, owners, used }),
    );
    this.#takes = new Batches(lanes, 'seeker', takeMany);
    this.#frees = new Batches(lanes, 'holder', freeMany);
  }

  async acquire(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    joinsQueue = false,
  ): Promise<Grant | Standing | undefined> {
    const params = { key, owner, turns, leaseMs: Math.ceil(leaseMs), joinsQueue };
    const taking = this.#take(key, owner, turns, params.leaseMs);
    const taken = taking && (await taking);
    if (taken) return grantOf(tokenOf(taken.row.first), taken.sent, turns, leaseMs);
    const answer = answerOf(await this.#run('seeker', this.sql.acquire, params, taking !== undefined));
    if (!isGrant(answer)) this.#contended.add(key);
    return answer;
  }

  async renew(key: string, owner: string, leaseMs: number): Promise<Sent | undefined> {
    const { rowCount, sent } = await this.#run('holder', this.sql.renew, { key, owner, leaseMs: Math.ceil(leaseMs) });
    return rowCount === 1 ? sent : undefined;
  }

  async release(key: string, owner: string, { used, keepMs, again }: Return): Promise<Returned | undefined> {
    const freeing = keepMs > 0 ? undefined : this.#free(key, owner, used);
    if (freeing && (await freeing)) return { wanted: false };
    const { channel } = this.wakeChannel;
    const entry = again === undefined ? '' : again + NEXT;
    const params = { key, owner, used, keepMs: Math.ceil(keepMs), channel, hash: keyHash(key), again: entry };
    const [row] = (await this.#run('holder', this.sql.release, params, freeing !== undefined)).rows;
    return row && { wanted: row.wanted === true, isPassedOn: row.isPassedOn === true };
  }

  async look(key: string): Promise<Row | undefined> {
    const [row] = (await this.#run('seeker', this.sql.look, { key })).rows;
    return row && rowOf(row);
  }

  async want(key: string, { ms, enoughMs }: Word, owner = ''): Promise<Row | undefined> {
    this.#contended.add(key);
    const params = { key, ms: Math.ceil(ms), enoughMs: Math.ceil(enoughMs), owner };
    const [found] = (await this.#run('seeker', this.sql.want, params)).rows;
    if (found?.isRegistered !== true) return undefined;
    const [row, names] = [rowOf(found), String(found.owner)];
    if (row.remainingMs <= 0) return undefined;
    if (owner === '' || !hasQueue(names)) return row;
    const ahead = aheadOf(owner, names);
    return ahead < 0 ? undefined : { ...row, ahead };
  }

  async leave(key: string, owner: string): Promise<boolean> {
    return (await this.#run('seeker', this.sql.leave, { key, owner })).rowCount === 1;
  }

  share(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    givesWay: boolean,
  ): Promise<Grant | Standing | undefined> {
    const params = { key, owner, turns, leaseMs: Math.ceil(leaseMs), givesWay };
    return this.#run('seeker', this.sql.share, params).then(answerOf);
  }

  async survey(key: string, lane: Lane): Promise<Standing | undefined> {
    const { rows, sent } = await this.#run(lane, this.sql.survey, { key });
    return rows[0] && standingOf(rows[0], sent);
  }

  async swap(key: string, seen: Holders, next: NextHolders, lane: Lane): Promise<boolean> {
    const params = {
      ...{ key, seenOwner: seen.owner, seenExpiresAt: seen.expiresAt, ...next, isLazy: !next.isLasting },
      ...{ channel: this.wakeChannel.channel, hash: keyHash(key) },
    };
    return (await this.#run(lane, this.sql.swap, params)).rowCount === 1;
  }

  async ask(key: string, { owner }: Holders, ms: number): Promise<boolean> {
    return (await this.#run('seeker', this.sql.ask, { key, seenOwner: owner, ms: Math.ceil(ms) })).rowCount === 1;
  }

  async withdraw(key: string, graceMs: number): Promise<void> {
    const { channel } = this.wakeChannel;
    await this.#run('seeker', this.sql.withdraw, { key, graceMs, channel, hash: keyHash(key) });
  }

  listen(key: string, wake: Wake): Listener {
    return this.wakeChannel.listen(keyHash(key), (more = '') => {
      this.#contended.add(key);
      wake(HANDOFF.exec(more)?.[1]);
    });
  }

  async purge(after: string): Promise<string | undefined> {
    const to = (await this.#run('seeker', this.sql.slice, { after })).rows[0]?.to as string | undefined;
    await this.#run('seeker', this.sql.purge, { after, to: to ?? null });
    return to;
  }

  async ping(): Promise<void> {
    await this.#run('seeker', this.sql.ping, {});
  }

  async close(): Promise<void> {
    this.wakeChannel.close();
    await this.pool.end();
  }

  /** Tries a batch or `take`. Returns `undefined` synchronously if it sends nothing. */
  #take(key: string, owner: string, turns: number, leaseMs: number): Promise<Taken | undefined> | undefined {
    if (this.#takes.isUseful) return this.#takes.add(key, owner, turns, leaseMs);
    if (this.#contended.has(key)) return undefined;
    const taking = this.#run('seeker', this.sql.take, { key, owner, turns, leaseMs });
    return taking.then(({ rows: [row], sent }) => row && { row, sent });
  }

  /** Tries a batch or `free`, and tells whether the key was released. Returns `undefined` synchronously if it sends nothing. */
  #free(key: string, owner: string, used: number): Promise<boolean> | undefined {
    if (this.#frees.isUseful) return this.#frees.add(key, owner, used).then((row) => row !== undefined);
    if (this.#contended.has(key)) return undefined;
    return this.#run('holder', this.sql.free, { key, owner, used }).then(({ rowCount }) => rowCount === 1);
  }

  #run<P extends string, C extends string>(
    lane: Lane,
    statement: Statement<P, C>,
    params: Params<NoInfer<P>>,
    hasWaited = false,
  ) {
    return this.lanes.run(lane, () => this.prepared.run(statement, params), hasWaited);
  }
}

/** Reads the result of `acquire` or `share`. */
function answerOf({ rows: [row], sent }: SentResult<Columns<StandingColumn>>): Grant | Standing | undefined {
  if (row === undefined) return undefined;
  if (row.wantedMs !== null) return standingOf(row, sent);
  return { sent, first: tokenOf(row.first), last: tokenOf(row.last), remainingMs: Number(row.remainingMs) };
}
