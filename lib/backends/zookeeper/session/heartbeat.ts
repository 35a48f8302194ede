import { randomUUID } from 'node:crypto';
import type { Connection } from '../client/connection.js';
import { ensurePath } from '../client/nodes.js';
import { isKeeperError } from '../client/keeper-error.js';

/** The parent of all heartbeat znodes. No key can collide with this name, because `%` is encoded in keys. */
const SESSIONS_NODE = '%sessions';

const TIMEOUT_MESSAGE = 'The server did not reply to a heartbeat in time.';
/** Creating the heartbeat znode takes several consecutive requests, so it gets a multiple of the timeout. */
const CREATE_TIMEOUT_FACTOR = 3;

/**
 * Proves that a session is alive by writing to the session's own ephemeral znode. Only the ensemble's leader can
 * confirm a write. This heartbeat is unrelated to the records in which a process reports its locks.
 */
export class Heartbeat {
  readonly #parentPath: string;
  readonly #path: string;

  constructor(root: string) {
    this.#parentPath = `${root}/${SESSIONS_NODE}`;
    this.#path = `${this.#parentPath}/${randomUUID()}`;
  }

  /**
   * Resolves when the write is confirmed. If no reply arrives within `timeoutMs`, the connection is considered dead and
   * is ended.
   */
  async send(connection: Connection, timeoutMs: number): Promise<void> {
    try {
      await connection.withTimeout(timeoutMs, connection.touch(this.#path), TIMEOUT_MESSAGE);
    } catch (error) {
      if (!isKeeperError(error, 'noNode')) throw error;
      await connection.withTimeout(timeoutMs * CREATE_TIMEOUT_FACTOR, this.#createNode(connection), TIMEOUT_MESSAGE);
    }
  }

  async #createNode(connection: Connection): Promise<void> {
    await ensurePath(connection, this.#parentPath);
    await connection.create(this.#path, 'EPHEMERAL');
  }
}
