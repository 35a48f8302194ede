import { Batcher } from '../pool/batcher.js';
import { ContendedKeys } from '../pool/contended-keys.js';
import type { Priority, ConnectionScheduler } from '../pool/connection-scheduler.js';
import {
  type Grant,
  createGrant,
  type HolderColumns,
  isGrant,
  type Listener,
  type LockTable,
  type HolderUpdate,
  type ReleaseParams,
  type ReleaseResult,
  type RowStatus,
  type SentAt,
  type RowSnapshot,
  type WakeCallback,
  type WaitMarker,
} from '../table/lock-table.js';
import type { MarkTable } from '../marks/mark.table.js';
import { ENTRY_END } from '../table/lock-row.js';
import { countWaitersAhead, hasQueue } from '../table/queue.js';
import { parseRow, type SnapshotColumn, parseSnapshot, parseToken } from '../table/common.statements.js';
import type { Columns, Params, Statement } from '../table/statement.js';
import { keyHash } from '../waiting/wake-registry.js';
import { createPostgresBatch, type TimedRow } from './postgres.batch.js';
import type { PgPool, PreparedStatements, TimedResult } from './postgres.pool.js';
import type { postgresStatements } from './postgres.statements.js';
import type { WakeChannel } from './wake-channel.js';

/** The notification of a handoff, after the key's hash. Only the owner is read: the token and the expiry are there for older releases. */
const HANDOFF = /^(\S+) \d+ \d+$/;

type Taken = TimedRow<'first'>;

/** The lock table of a PostgreSQL: every statement is a transaction of its own. */
export class PostgresTable implements LockTable {
  readonly #contended = new ContendedKeys();
  readonly #takes: Batcher<Taken>;
  readonly #frees: Batcher<unknown>;

  constructor(
    private readonly pool: PgPool,
    private readonly sql: ReturnType<typeof postgresStatements>,
    private readonly prepared: PreparedStatements,
    private readonly lanes: ConnectionScheduler,
    private readonly wakeChannel: WakeChannel,
    readonly marks: MarkTable,
  ) {
    const takeMany = createPostgresBatch<'first'>(([keys = [], owners = [], turns = [], leasesMs = []]) =>
      prepared.run(sql.takeMany, { keys, owners, turns, leasesMs }),
    );
    const freeMany = createPostgresBatch(([keys = [], owners = [], used = []]) =>
      prepared.run(sql.freeMany, { keys, owners, used }),
    );
    this.#takes = new Batcher(lanes, 'seeker', takeMany);
    this.#frees = new Batcher(lanes, 'holder', freeMany);
  }

  async acquire(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    joinsQueue = false,
  ): Promise<Grant | RowSnapshot | undefined> {
    const params = { key, owner, turns, leaseMs: Math.ceil(leaseMs), joinsQueue };
    const taking = this.#take(key, owner, turns, params.leaseMs);
    const taken = taking && (await taking);
    if (taken) return createGrant(parseToken(taken.row.first), taken.sent, turns, leaseMs);
    const answer = answerOf(await this.#run('seeker', this.sql.acquire, params, taking !== undefined));
    if (!isGrant(answer)) this.#contended.add(key);
    return answer;
  }

  async renew(key: string, owner: string, leaseMs: number): Promise<SentAt | undefined> {
    const { rowCount, sent } = await this.#run('holder', this.sql.renew, { key, owner, leaseMs: Math.ceil(leaseMs) });
    return rowCount === 1 ? sent : undefined;
  }

  async release(
    key: string,
    owner: string,
    { used, keepMs, again }: ReleaseParams,
  ): Promise<ReleaseResult | undefined> {
    const freeing = keepMs > 0 ? undefined : this.#free(key, owner, used);
    if (freeing && (await freeing)) return { hasWaiters: false };
    const { channel } = this.wakeChannel;
    const entry = again === undefined ? '' : again + ENTRY_END;
    const params = { key, owner, used, keepMs: Math.ceil(keepMs), channel, hash: keyHash(key), again: entry };
    const [row] = (await this.#run('holder', this.sql.release, params, freeing !== undefined)).rows;
    return row && { hasWaiters: row.wanted === true, isHandedOff: row.isPassedOn === true };
  }

  async readStatus(key: string): Promise<RowStatus | undefined> {
    const [row] = (await this.#run('seeker', this.sql.look, { key })).rows;
    return row && parseRow(row);
  }

  async waitExclusive(
    key: string,
    { ttlMs: ms, refreshBelowMs: enoughMs }: WaitMarker,
    owner = '',
  ): Promise<RowStatus | undefined> {
    this.#contended.add(key);
    const params = { key, ms: Math.ceil(ms), enoughMs: Math.ceil(enoughMs), owner };
    const [found] = (await this.#run('seeker', this.sql.want, params)).rows;
    if (found?.isRegistered !== true) return undefined;
    const [row, names] = [parseRow(found), String(found.owner)];
    if (row.remainingMs <= 0) return undefined;
    if (owner === '' || !hasQueue(names)) return row;
    const ahead = countWaitersAhead(owner, names);
    return ahead < 0 ? undefined : { ...row, waitersAhead: ahead };
  }

  async dequeue(key: string, owner: string): Promise<boolean> {
    return (await this.#run('seeker', this.sql.leave, { key, owner })).rowCount === 1;
  }

  acquireShared(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    givesWay: boolean,
  ): Promise<Grant | RowSnapshot | undefined> {
    const params = { key, owner, turns, leaseMs: Math.ceil(leaseMs), givesWay };
    return this.#run('seeker', this.sql.share, params).then(answerOf);
  }

  async readSnapshot(key: string, lane: Priority): Promise<RowSnapshot | undefined> {
    const { rows, sent } = await this.#run(lane, this.sql.survey, { key });
    return rows[0] && parseSnapshot(rows[0], sent);
  }

  async swapHolders(key: string, seen: HolderColumns, next: HolderUpdate, lane: Priority): Promise<boolean> {
    const params = {
      ...{ key, seenOwner: seen.owner, seenExpiresAt: seen.expiresAt, ...next, isLazy: !next.isDurable },
      ...{ channel: this.wakeChannel.channel, hash: keyHash(key) },
    };
    return (await this.#run(lane, this.sql.swap, params)).rowCount === 1;
  }

  async waitShared(key: string, { owner }: HolderColumns, ms: number): Promise<boolean> {
    return (await this.#run('seeker', this.sql.ask, { key, seenOwner: owner, ms: Math.ceil(ms) })).rowCount === 1;
  }

  async expireWriterMarker(key: string, graceMs: number): Promise<void> {
    const { channel } = this.wakeChannel;
    await this.#run('seeker', this.sql.withdraw, { key, graceMs, channel, hash: keyHash(key) });
  }

  listen(key: string, wake: WakeCallback): Listener {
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
    if (this.#takes.shouldBatch) return this.#takes.add(key, owner, turns, leaseMs);
    if (this.#contended.has(key)) return undefined;
    const taking = this.#run('seeker', this.sql.take, { key, owner, turns, leaseMs });
    return taking.then(({ rows: [row], sent }) => row && { row, sent });
  }

  /** Tries a batch or `free`, and tells whether the key was released. Returns `undefined` synchronously if it sends nothing. */
  #free(key: string, owner: string, used: number): Promise<boolean> | undefined {
    if (this.#frees.shouldBatch) return this.#frees.add(key, owner, used).then((row) => row !== undefined);
    if (this.#contended.has(key)) return undefined;
    return this.#run('holder', this.sql.free, { key, owner, used }).then(({ rowCount }) => rowCount === 1);
  }

  #run<P extends string, C extends string>(
    lane: Priority,
    statement: Statement<P, C>,
    params: Params<NoInfer<P>>,
    hasWaited = false,
  ) {
    return this.lanes.run(lane, () => this.prepared.run(statement, params), hasWaited);
  }
}

/** Reads the result of `acquire` or `share`. */
function answerOf({ rows: [row], sent }: TimedResult<Columns<SnapshotColumn>>): Grant | RowSnapshot | undefined {
  if (row === undefined) return undefined;
  if (row.wantedMs !== null) return parseSnapshot(row, sent);
  return { sent, first: parseToken(row.first), last: parseToken(row.last), remainingMs: Number(row.remainingMs) };
}
