import { systemClock } from '../../../core/util/clock.js';
import type { SentAt } from '../table/lock-table.js';
import { DRIVER_TIMEOUT_MS } from '../pool/server.js';
import { diagnoseMysql } from '../../../sql-common/mysql.diagnosis.js';

/** How long connections may take to say goodbye. */
const GOODBYE_MS = 500;

/** Our queries and our batches begin like this. */
const RETURNS_ROWS = /^(SELECT|SET STATEMENT)/;

/** The part of mysql2's pool that locks use. Its connections prepare a statement once. */
export interface Mysql2Pool {
  getConnection(callback: (error: Error | null, connection: DriverConnection) => void): void;
  end(callback: (error?: Error | null) => void): void;
}

interface DriverConnection {
  execute(
    query: object | string,
    values: readonly unknown[],
    callback: (error: Error | null, result: unknown) => void,
  ): unknown;
  on(event: 'error', hear: () => void): unknown;
  release(): void;
  /** Takes it out of the pool; its socket stays until the other side answers. */
  destroy(): void;
  readonly stream: { readonly destroyed: boolean; destroy(): void };
}

/** Prepared statements over a pool of mysql2, each of which ends, and connections that can be left for good. */
export class MysqlPool {
  readonly #seen = new Set<DriverConnection>();

  constructor(private readonly pool: Mysql2Pool) {}

  /**
   * Values never become part of the text, whose escapes depend on the session's `sql_mode`. mysql2's own bound leaves out the
   * preparing, and a connection that is silent would be kept: whoever came next would wait behind.
   */
  execute(sql: string, values: readonly unknown[]): Promise<{ readonly result: unknown; readonly sent: SentAt }> {
    return new Promise((resolve, reject) => {
      let connection: DriverConnection | undefined;
      let isOver = false;
      const timer = systemClock.setTimer(() => {
        isOver = true;
        if (connection) this.#drop(connection);
        reject(
          Object.assign(new Error('The statement was not answered in time.'), { code: 'PROTOCOL_SEQUENCE_TIMEOUT' }),
        );
      }, DRIVER_TIMEOUT_MS);
      this.pool.getConnection((refused, given) => {
        if (refused) {
          timer.cancel();
          reject(refused);
          return;
        }
        if (isOver) {
          given.release();
          return;
        }
        connection = given;
        this.#track(given);
        const sent = systemClock.mono();
        // mysql2 is faster without options, and only a statement that returns rows needs them.
        given.execute(RETURNS_ROWS.test(sql) ? { sql, rowsAsArray: true } : sql, values, (error, result) => {
          if (isOver) return;
          timer.cancel();
          // A connection keeps its server, which a fail-over may have made a reader: only a new one leads to the writer.
          if (error && diagnoseMysql(error).kind === 'link') this.#drop(given);
          else given.release();
          if (error) {
            reject(error);
            return;
          }
          resolve({ result, sent });
        });
      });
    });
  }

  /** Says goodbye to the server, and does not wait for one that is gone. */
  async close(): Promise<void> {
    const hangUp = (): void => {
      for (const connection of this.#seen) connection.stream.destroy();
    };
    const timer = systemClock.setTimer(hangUp, GOODBYE_MS);
    // The pool fails to end where a connection does that is just being opened; it is given up, as was intended.
    await new Promise((ended) => {
      this.pool.end(ended);
    });
    timer.cancel();
    hangUp();
  }

  #track(connection: DriverConnection): void {
    if (this.#seen.has(connection)) return;
    for (const other of this.#seen) if (other.stream.destroyed) this.#seen.delete(other);
    this.#seen.add(connection);
    // An idle one that is cut leaves the pool by itself; nobody else hears its error, which would end the process.
    connection.on('error', () => undefined);
  }

  #drop(connection: DriverConnection): void {
    connection.destroy();
    connection.stream.destroy();
    this.#seen.delete(connection);
  }
}
