import { LONG_MARK_LENGTH, type MarkStore, type ReadMark } from '../../core/contract/marks.js';
import { systemClock } from '../../core/time/clock.js';
import type { Connection } from './client/connection.js';
import { ensurePath } from './client/nodes.js';
import { CODES } from './client/raw-client.js';
import { isConnectionLoss, isKeeperError, KeeperError } from './client/keeper-error.js';
import type { SessionManager } from './session/session-manager.js';
import { toLockError } from './client/zookeeper.errors.js';

/**
 * The parent of the mark znodes, next to the znodes of the locks. No key can collide with this name, because `%` is
 * encoded in keys.
 */
const MARKS_NODE = '%marks';

/** The data of a mark znode: the TTL in ms (empty if the mark never expires), a space, and the text. */
const DATA_PATTERN = /^(\d*) (.*)$/;

interface MarkNode {
  readonly parentPath: string;
  readonly path: string;
}

interface FoundMark extends ReadMark {
  /** The znode's data version, or `undefined` if the znode does not exist. */
  readonly version?: number;
}

/**
 * Stores each mark (a short record, such as that of a job's runs) in a persistent znode, and uses the znode's version
 * for compare-and-set. The znode is outside the lock's queue, where it would count as a waiter.
 *
 * A mark znode is never deleted. A recreated znode would restart at version 0, so a client that had read the old znode
 * could overwrite a mark that it has never seen.
 */
export class ZookeeperMarks implements MarkStore {
  readonly maxLength = LONG_MARK_LENGTH;
  readonly #sessions: SessionManager;
  readonly #pathOf: (key: string) => string;

  /** @param pathOf returns the path of a key's lock */
  constructor(sessions: SessionManager, pathOf: (key: string) => string) {
    this.#sessions = sessions;
    this.#pathOf = pathOf;
  }

  async read(key: string): Promise<ReadMark> {
    const { text, now } = await this.#withRetry(key, readMark);
    return { text, now };
  }

  replace(key: string, expected: string | undefined, text: string, keepMs?: number): Promise<boolean> {
    const data = `${keepMs === undefined ? '' : String(Math.ceil(keepMs))} ${text}`;
    return this.#withRetry(key, async (connection, node) => {
      // Most keys have no mark yet, so try to create the znode first, which takes one round trip.
      if (expected === undefined && (await tryWriteMark(connection, node, data))) return true;

      for (;;) {
        const found = await readMark(connection, node);
        if (found.text !== expected) return found.text === text;
        if (await tryWriteMark(connection, node, data, found.version)) return true;
      }
    });
  }

  /**
   * Retries an operation after a connection loss or session expiry. A mark outlives the session, so if the retries
   * fail, the outcome is reported as unknown.
   */
  async #withRetry<T>(key: string, operation: (connection: Connection, node: MarkNode) => Promise<T>): Promise<T> {
    const node = getMarkNode(this.#pathOf(key));
    const deadline = systemClock.mono() + this.#sessions.timeoutMs;
    let session = this.#sessions.current;
    let lostReplyError: KeeperError | undefined;
    for (;;) {
      try {
        return await operation(await session.getConnection(), node);
      } catch (error) {
        if (isConnectionLoss(error) || isKeeperError(error, 'sessionExpired')) {
          lostReplyError = new KeeperError(
            CODES.connectionLoss,
            'The connection was lost before the reply arrived.',
            error,
          );
        }

        const successor = this.#sessions.getSuccessor(session);

        if ((!successor && !isConnectionLoss(error)) || systemClock.mono() > deadline) {
          throw toLockError(lostReplyError ?? error, key);
        }

        session = successor ?? session;
      }
    }
  }
}

function getMarkNode(lockPath: string): MarkNode {
  const lastSlash = lockPath.lastIndexOf('/');
  const parentPath = `${lockPath.slice(0, lastSlash)}/${MARKS_NODE}`;
  return { parentPath, path: parentPath + lockPath.slice(lastSlash) };
}

/**
 * Reads a mark, preceded by a write to its parent znode. The write returns the ensemble's current time. It also ensures
 * that the connected server has applied all earlier writes, so the read is not stale.
 */
async function readMark(connection: Connection, { parentPath, path }: MarkNode): Promise<FoundMark> {
  const replies = Promise.all([connection.touch(parentPath), connection.read(path)]);

  try {
    const [{ mtime: now }, stored] = await replies;
    if (!stored) return { text: undefined, now };
    const [, keepMs, text] = DATA_PATTERN.exec(stored.text) ?? [];
    const isExpired = Boolean(keepMs) && stored.mtime + Number(keepMs) <= now;
    return { text: isExpired ? undefined : text, now, version: stored.version };
  } catch (error) {
    if (!isKeeperError(error, 'noNode')) throw error;
    await ensurePath(connection, parentPath);
    return await readMark(connection, { parentPath, path });
  }
}

/** @returns `false` if another client wrote the mark first, or the parent znode is missing */
async function tryWriteMark(
  connection: Connection,
  { path }: MarkNode,
  data: string,
  version?: number,
): Promise<boolean> {
  try {
    await connection.put(path, data, version);
    return true;
  } catch (error) {
    if (isKeeperError(error, 'nodeExists') || isKeeperError(error, 'badVersion') || isKeeperError(error, 'noNode')) {
      return false;
    }

    throw error;
  }
}
