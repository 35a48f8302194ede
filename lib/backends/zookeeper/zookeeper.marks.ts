import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import type { MarkStore, ReadMark } from '../../core/contract/marks.js';
import { systemClock } from '../../core/util/clock.js';
import type { Connection } from './client/connection.js';
import { ensurePath } from './client/nodes.js';
import { CODES } from './client/raw-client.js';
import { isConnectionLoss, isKeeperError, KeeperError } from './client/keeper-error.js';
import type { SessionManager } from './session/session-manager.js';
import { toLockError } from './client/zookeeper.errors.js';

/** Holds the marks of the locks beside it, under a name that no key can have. */
const FOLDER = '%marks';

/** What is written in a node: for how many ms it is to be kept, if not for ever, a space, and the text. */
const FORM = /^(\d*) (.*)$/;

interface MarkNode {
  readonly folder: string;
  readonly path: string;
}

interface FoundMark extends ReadMark {
  /** Of the node; none where there is no node. */
  readonly version?: number;
}

/**
 * A node beside each lock's own, so that nobody takes it for a waiter. It is never removed: a new node would begin with
 * version 0 again, and somebody who has read the old one could replace what he has not read.
 */
export class ZookeeperMarks implements MarkStore {
  readonly #sessions: SessionManager;
  readonly #pathOf: (key: string) => string;

  /** @param pathOf where the lock of a key stands */
  constructor(sessions: SessionManager, pathOf: (key: string) => string) {
    this.#sessions = sessions;
    this.#pathOf = pathOf;
  }

  async read(key: string): Promise<ReadMark> {
    const { text, now } = await this.#answered(key, look);
    return { text, now };
  }

  replace(key: string, expected: string | undefined, text: string, keepMs?: number): Promise<boolean> {
    const data = `${keepMs === undefined ? '' : String(Math.ceil(keepMs))} ${text}`;
    return this.#answered(key, async (connection, node) => {
      // Most keys have none yet: then this is one round trip.
      if (expected === undefined && (await put(connection, node, data))) return true;
      for (;;) {
        const found = await look(connection, node);
        if (found.text !== expected) return found.text === text;
        if (await put(connection, node, data, found.version)) return true;
      }
    });
  }

  /** Repeats what was cut off. Unlike a lock, a mark does not end with the session: it may have been put all the same. */
  async #answered<T>(key: string, ask: (connection: Connection, node: MarkNode) => Promise<T>): Promise<T> {
    const node = nodeBeside(this.#pathOf(key));
    const until = systemClock.mono() + OPERATION_TIMEOUT_MS;
    let session = this.#sessions.current;
    let lost: KeeperError | undefined;
    for (;;) {
      try {
        return await ask(await session.getConnection(), node);
      } catch (error) {
        if (isConnectionLoss(error) || isKeeperError(error, 'sessionExpired'))
          lost = new KeeperError(CODES.connectionLoss, 'The connection was cut before the answer came.', error);
        const successor = this.#sessions.getSuccessor(session);
        if ((!successor && !isConnectionLoss(error)) || systemClock.mono() > until)
          throw toLockError(lost ?? error, key);
        session = successor ?? session;
      }
    }
  }
}

function nodeBeside(lock: string): MarkNode {
  const at = lock.lastIndexOf('/');
  const folder = `${lock.slice(0, at)}/${FOLDER}`;
  return { folder, path: folder + lock.slice(at) };
}

/**
 * The write comes first. It tells the time, and the server that is asked has heard by then of all that was written
 * before, by whichever server.
 */
async function look(connection: Connection, { folder, path }: MarkNode): Promise<FoundMark> {
  const looking = Promise.all([connection.touch(folder), connection.read(path)]);
  try {
    const [{ mtime: now }, written] = await looking;
    if (!written) return { text: undefined, now };
    const [, keepMs, text] = FORM.exec(written.text) ?? [];
    const isOver = Boolean(keepMs) && written.mtime + Number(keepMs) <= now;
    return { text: isOver ? undefined : text, now, version: written.version };
  } catch (error) {
    if (!isKeeperError(error, 'noNode')) throw error;
    await ensurePath(connection, folder);
    return await look(connection, { folder, path });
  }
}

/** @returns `false`: somebody was quicker, or the folder is missing */
async function put(connection: Connection, { path }: MarkNode, data: string, version?: number): Promise<boolean> {
  try {
    await connection.put(path, data, version);
    return true;
  } catch (error) {
    if (isKeeperError(error, 'nodeExists') || isKeeperError(error, 'badVersion') || isKeeperError(error, 'noNode'))
      return false;
    throw error;
  }
}
