import type { StoredHold } from '../../../core/contract/backend.js';
import type { Connection } from '../client/connection.js';
import { isKeeperError } from '../client/keeper-error.js';
import type { NodeNames } from './lock-node.js';
import { getHolders } from './queue.js';
import { toFirstToken } from './zookeeper.hold.js';

/** Reads the holders from the queue of the lock at `path`. */
export async function readHolds(connection: Connection, path: string, names: NodeNames): Promise<StoredHold[]> {
  let children: string[];
  try {
    [, children] = await Promise.all([connection.sync(path), connection.getChildren(path)]);
  } catch (error) {
    if (isKeeperError(error, 'noNode')) return [];
    throw error;
  }

  const holds = getHolders(children, names).map(async (name): Promise<StoredHold> => {
    // If the znode has just been deleted, the key was still held when the queue was read.
    const node = await connection.stat(`${path}/${name}`);
    return { mode: names.isShared(name) ? 'shared' : 'exclusive', token: node && toFirstToken(node.czxid) };
  });
  return await Promise.all(holds);
}
