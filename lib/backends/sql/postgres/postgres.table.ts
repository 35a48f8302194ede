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
import type { PostgresPool, PreparedStatements, TimedResult } from './postgres.pool.js';
import type { postgresStatements } from './postgres.statements.js';
import type { WakeChannel } from './wake-channel.js';

/**
 * The payload of a handoff notification after the key hash: owner, first token and expiry. Only the owner is read here.
 * Older library versions need the other two fields.
 */
const HANDOFF_PAYLOAD = /^(\S+) \d+ \d+$/;

type TakeResult = TimedRow<'first'>;

/** The lock table on PostgreSQL. Every statement is its own transaction. */
export class PostgresTable implements LockTable {
  readonly #contendedKeys = new ContendedKeys();
  readonly #takeBatcher: Batcher<TakeResult>;
  readonly #freeBatcher: Batcher<unknown>;

  constructor(
    private readonly pool: PostgresPool,
    private readonly sql: ReturnType<typeof postgresStatements>,
    private readonly prepared: PreparedStatements,
    private readonly scheduler: ConnectionScheduler,
    private readonly wakeChannel: WakeChannel,
    readonly marks: MarkTable,
  ) {
    const takeMany = createPostgresBatch<'first'>((column) =>
      prepared.run(sql.takeMany, { keys: column(0), owners: column(1), turns: column(2), leasesMs: column(3) }),
    );
    const freeMany = createPostgresBatch((column) =>
      prepared.run(sql.freeMany, { keys: column(0), owners: column(1), used: column(2) }),
    );
    this.#takeBatcher = new Batcher(scheduler, 'acquirer', takeMany);
    this.#freeBatcher = new Batcher(scheduler, 'holder', freeMany);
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
    const result = parseAcquireResult(await this.#run('acquirer', this.sql.acquire, params, taking !== undefined));
    if (!isGrant(result)) this.#contendedKeys.add(key);
    return result;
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
    return row && { hasWaiters: row.hasWaiters === true, isHandedOff: row.isHandedOff === true };
  }

  async readStatus(key: string): Promise<RowStatus | undefined> {
    const [row] = (await this.#run('acquirer', this.sql.readStatus, { key })).rows;
    return row && parseRow(row);
  }

  async waitExclusive(key: string, { ttlMs, refreshBelowMs }: WaitMarker, owner = ''): Promise<RowStatus | undefined> {
    this.#contendedKeys.add(key);
    const params = { key, ttlMs: Math.ceil(ttlMs), refreshBelowMs: Math.ceil(refreshBelowMs), owner };
    const [columns] = (await this.#run('acquirer', this.sql.waitExclusive, params)).rows;
    if (columns?.isRegistered !== true) return undefined;
    const [row, names] = [parseRow(columns), String(columns.owner)];
    if (row.remainingMs <= 0) return undefined;
    if (owner === '' || !hasQueue(names)) return row;
    const waitersAhead = countWaitersAhead(owner, names);
    return waitersAhead < 0 ? undefined : { ...row, waitersAhead };
  }

  async dequeue(key: string, owner: string): Promise<boolean> {
    return (await this.#run('acquirer', this.sql.dequeue, { key, owner })).rowCount === 1;
  }

  acquireShared(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    yieldsToWriters: boolean,
  ): Promise<Grant | RowSnapshot | undefined> {
    const params = { key, owner, turns, leaseMs: Math.ceil(leaseMs), yieldsToWriters };
    return this.#run('acquirer', this.sql.acquireShared, params).then(parseAcquireResult);
  }

  async readSnapshot(key: string, priority: Priority): Promise<RowSnapshot | undefined> {
    const { rows, sent } = await this.#run(priority, this.sql.readSnapshot, { key });
    return rows[0] && parseSnapshot(rows[0], sent);
  }

  async swapHolders(key: string, expected: HolderColumns, next: HolderUpdate, priority: Priority): Promise<boolean> {
    const params = {
      ...{ key, expectedOwner: expected.owner, expectedExpiresAt: expected.expiresAt, ...next },
      ...{ isAsyncCommit: !next.isDurable, shouldNotify: next.shouldNotify },
      ...{ channel: this.wakeChannel.channel, hash: keyHash(key) },
    };
    return (await this.#run(priority, this.sql.swapHolders, params)).rowCount === 1;
  }

  async waitShared(key: string, { owner }: HolderColumns, ttlMs: number): Promise<boolean> {
    return (
      (await this.#run('acquirer', this.sql.waitShared, { key, expectedOwner: owner, ttlMs: Math.ceil(ttlMs) }))
        .rowCount === 1
    );
  }

  async expireWriterMarker(key: string, graceMs: number): Promise<void> {
    const { channel } = this.wakeChannel;
    await this.#run('acquirer', this.sql.expireWriterMarker, { key, graceMs, channel, hash: keyHash(key) });
  }

  listen(key: string, wake: WakeCallback): Listener {
    return this.wakeChannel.listen(keyHash(key), (detail = '') => {
      this.#contendedKeys.add(key);
      wake(HANDOFF_PAYLOAD.exec(detail)?.[1]);
    });
  }

  async purge(after: string): Promise<string | undefined> {
    const to = (await this.#run('acquirer', this.sql.slice, { after })).rows[0]?.to as string | undefined;
    await this.#run('acquirer', this.sql.purge, { after, to: to ?? null });
    return to;
  }

  async ping(): Promise<void> {
    await this.#run('acquirer', this.sql.ping, {});
  }

  async close(): Promise<void> {
    this.wakeChannel.close();
    await this.pool.close();
  }

  /** Tries the fast path, in a batch or with `take`. Returns `undefined` synchronously if it sends no statement. */
  #take(key: string, owner: string, turns: number, leaseMs: number): Promise<TakeResult | undefined> | undefined {
    if (this.#takeBatcher.shouldBatch) return this.#takeBatcher.add(key, owner, turns, leaseMs);
    if (this.#contendedKeys.has(key)) return undefined;
    const taking = this.#run('acquirer', this.sql.take, { key, owner, turns, leaseMs });
    return taking.then(({ rows: [row], sent }) => row && { row, sent });
  }

  /**
   * Tries the fast path, in a batch or with `free`, and resolves to whether the key was released. Returns `undefined`
   * synchronously if it sends no statement.
   */
  #free(key: string, owner: string, used: number): Promise<boolean> | undefined {
    if (this.#freeBatcher.shouldBatch) return this.#freeBatcher.add(key, owner, used).then((row) => row !== undefined);
    if (this.#contendedKeys.has(key)) return undefined;
    return this.#run('holder', this.sql.free, { key, owner, used }).then(({ rowCount }) => rowCount === 1);
  }

  #run<P extends string, C extends string>(
    priority: Priority,
    statement: Statement<P, C>,
    params: Params<NoInfer<P>>,
    hasWaited = false,
  ) {
    return this.scheduler.run(priority, () => this.prepared.run(statement, params), hasWaited);
  }
}

/** Parses the result of `acquire` or `acquireShared`. `wantedMs` is NULL only for a grant. */
function parseAcquireResult({
  rows: [row],
  sent,
}: TimedResult<Columns<SnapshotColumn>>): Grant | RowSnapshot | undefined {
  if (row === undefined) return undefined;
  if (row.wantedMs !== null) return parseSnapshot(row, sent);
  return { sent, first: parseToken(row.first), last: parseToken(row.last), remainingMs: Number(row.remainingMs) };
}
