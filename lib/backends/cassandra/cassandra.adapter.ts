import { randomUUID } from 'node:crypto';
import type { QueryOptions, types } from 'cassandra-driver';
import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import type {
  CompareAndSwapAdapter,
  ReadResult,
  StoredRecord,
  SwapRequest,
  SwapResult,
} from '../compare-and-swap/adapter.js';
import { type Connection, type Driver, getRequestTimeoutMs } from './cassandra.connection.js';
import { toBackendError } from './cassandra.errors.js';
import type { Statements } from './cassandra.statements.js';

/** A schema change waits for the disk, so it takes much longer than other statements. */
const CREATE_TIMEOUT_MS = 20_000;
/** Records with a longer TTL are kept forever, because Cassandra rejects a TTL that ends after January 2038. */
const MAX_TTL_SECONDS = 366 * 24 * 60 * 60;
const NO_TTL = 0;

export interface AdapterSettings {
  readonly statements: Statements;
  readonly createTable: boolean;
  /** Whether to use `LOCAL_SERIAL` instead of `SERIAL`. */
  readonly isLocal: boolean;
}

/** The columns of a result. All except `now` are `null` or absent if the record does not exist. */
interface Row {
  readonly '[applied]'?: boolean;
  readonly version?: types.Uuid | null;
  readonly record: string;
  readonly written_at: Date;
  readonly now: Date;
}

/**
 * Connects the compare-and-swap backend, which has all the locking logic, to Cassandra. It stores each record in one
 * row, which only lightweight transactions (conditional writes that use Paxos) change.
 *
 * - A write is reported as applied after a quorum has committed it. A quorum read therefore sees every such write, and
 *   only sees writes that Paxos has decided. Unlike a serial read, it does not compete with writes for the Paxos round,
 *   so waiters that poll cannot delay a renewal or a release.
 * - A write that failed or timed out may have been accepted without being committed. A serial read completes it.
 *
 * Writes use SERIAL for the Paxos round, and QUORUM for the commit.
 *
 * One node can start a lease and another judge it, so a lease can expire early by the difference between their clocks.
 * With a lease of 10 s, a skew above 100 ms leaves a holder that cannot renew less time to stop. Above 1.1 s, another
 * process can get the lock before the holder is notified. At about 6 s, even a healthy holder can lose its lock. Tokens
 * increase while the key's row exists, so fenced writes stay safe.
 */
export class CassandraAdapter implements CompareAndSwapAdapter {
  readonly name = 'cassandra';
  readonly ownsConnections: boolean;
  readonly #connection: Connection;
  readonly #settings: AdapterSettings;
  readonly #readOptions: QueryOptions;
  readonly #serialReadOptions: QueryOptions;
  readonly #swapOptions: QueryOptions;
  #timeoutMs = getRequestTimeoutMs(OPERATION_TIMEOUT_MS);

  constructor({ types: { consistencies }, policies }: Driver, connection: Connection, settings: AdapterSettings) {
    this.#connection = connection;
    this.#settings = settings;
    this.ownsConnections = connection.close !== undefined;
    const serial = settings.isLocal ? consistencies.localSerial : consistencies.serial;
    const quorum = settings.isLocal ? consistencies.localQuorum : consistencies.quorum;
    // These override the defaults of the application's client, whose retry policy may ignore an error or retry with a
    // weaker consistency level.
    const retry = new policies.retry.FallthroughRetryPolicy();
    const common = { prepare: true, isIdempotent: false, retry };
    this.#readOptions = { ...common, consistency: quorum };
    this.#serialReadOptions = { ...common, consistency: serial };
    this.#swapOptions = { ...common, consistency: quorum, serialConsistency: serial };
  }

  setOperationTimeout(timeoutMs: number): void {
    this.#timeoutMs = getRequestTimeoutMs(timeoutMs);
  }

  async prepare(): Promise<void> {
    const { statements, createTable } = this.#settings;

    try {
      await this.#connection.connect(this.#timeoutMs);
      await this.#checkTable().catch(async (error: unknown) => {
        if (!createTable || !toBackendError(error, statements.table).unprepared) throw error;
        await this.#execute(statements.create, [], { prepare: false, readTimeout: CREATE_TIMEOUT_MS });
        await this.#checkTable();
      });
    } catch (error) {
      throw toBackendError(error, statements.table);
    }
  }

  async read(id: string): Promise<ReadResult> {
    const { read, table } = this.#settings.statements;

    try {
      const row = await this.#execute(read, [id], this.#readOptions);
      return { record: toRecord(row), now: row.now.getTime() };
    } catch (error) {
      throw toBackendError(error, table);
    }
  }

  async swap({ id, expectedVersion, version, text, ttlMs }: SwapRequest): Promise<SwapResult> {
    const { swap, table } = this.#settings.statements;

    try {
      const parameters = [toTtlSeconds(ttlMs), version, text, id, expectedVersion ?? null];
      const row = await this.#execute(swap, parameters, this.#swapOptions);
      return row['[applied]'] === true ? { outcome: 'applied' } : { outcome: 'conflict', current: toRecord(row) };
    } catch (error) {
      const failure = toBackendError(error, table);
      if (failure.outcome === 'unknown') return await this.#resolve(id, version, failure);
      throw failure;
    }
  }

  async close(): Promise<void> {
    await this.#connection.close?.();
  }

  /**
   * Uses a serial read to find out whether a failed write was applied. If the read fails or finds another version, the
   * outcome stays unknown: the write may still be on its way.
   */
  async #resolve(id: string, version: string, cause: unknown): Promise<SwapResult> {
    const reading = this.#execute(this.#settings.statements.read, [id], this.#serialReadOptions);
    const record = await reading.then(toRecord, () => undefined);
    return record?.version === version
      ? { outcome: 'applied', writtenAt: record.writtenAt }
      : { outcome: 'unknown', cause };
  }

  /** Checks the columns and the privileges with a write whose condition is never true. */
  async #checkTable(): Promise<void> {
    const unused = randomUUID();
    await this.#execute(this.#settings.statements.swap, [1, unused, '-', unused, unused], this.#swapOptions);
  }

  async #execute(statement: string, parameters: unknown[], options: QueryOptions): Promise<Row> {
    const result = await this.#connection.execute(statement, parameters, { readTimeout: this.#timeoutMs, ...options });
    return result.first() as unknown as Row;
  }
}

function toRecord({ version, record, written_at }: Row): StoredRecord | undefined {
  return version ? { version: version.toString(), text: record, writtenAt: written_at.getTime() } : undefined;
}

/** Cassandra counts a TTL from the start of the current second, so one more second is needed. */
function toTtlSeconds(ttlMs = Infinity): number {
  const seconds = Math.ceil(ttlMs / 1000) + 1;
  return seconds > MAX_TTL_SECONDS ? NO_TTL : seconds;
}
