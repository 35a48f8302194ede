import { exponentialDelay, sleep } from '../../../core/util/retry.js';
import { isConnectionLoss, isKeeperError } from '../client/keeper-error.js';
import type { Session } from '../session/session.js';
import { toLockError } from '../client/zookeeper.errors.js';

/*
 * A deletion whose answer was lost may have been done or not, and one that was refused for the moment has to be done: it is
 * repeated, over as many connections as it takes, until the node is gone, or the session, and the node with it.
 */

const SHORTEST_PAUSE_MS = 10;
const LONGEST_PAUSE_MS = 2_000;

/**
 * @returns `false`: it was gone, or is gone with the session
 * @throws LockBackendError when the credentials do not allow it; it is tried again all the same
 */
export function deleteGuaranteed(session: Session, path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const refused = (why: unknown): void => {
      if (isKeeperError(why, 'noAuth')) reject(toLockError(why));
    };
    let leaving = session.deletions.get(path);
    if (!leaving) {
      leaving = removed(session, path, refused).finally(() => session.deletions.delete(path));
      session.deletions.set(path, leaving);
    }
    void leaving.then(resolve);
  });
}

async function removed(session: Session, path: string, refused: (why: unknown) => void): Promise<boolean> {
  let refusals = 0;
  for (let isRepeated = false; ; isRepeated = true) {
    try {
      const connection = await session.getConnection(Infinity);
      await connection.remove(path);
      return true;
    } catch (error) {
      if (session.endSignal.aborted) return false;
      if (isKeeperError(error, 'noNode')) return isRepeated;
      if (isConnectionLoss(error)) continue;
      refused(error);
      await sleep(exponentialDelay(refusals++, SHORTEST_PAUSE_MS, LONGEST_PAUSE_MS));
    }
  }
}
