import { exponentialDelay, sleep } from '../../../core/time/retry.js';
import { isConnectionLoss, isKeeperError } from '../client/keeper-error.js';
import type { Session } from '../session/session.js';
import { toLockError } from '../client/zookeeper.errors.js';

const MIN_RETRY_DELAY_MS = 10;
const MAX_RETRY_DELAY_MS = 2_000;

/**
 * Deletes an ephemeral znode, like Curator's guaranteed delete. A leftover znode would block its key for as long as the
 * session lives. The deletion is therefore retried after a lost reply or an error, across reconnections, until the
 * znode is gone or the session ends.
 *
 * @returns `false` if the znode was already gone, or the session has ended
 * @throws LockBackendError if the ACL forbids the deletion. The retries continue in the background.
 */
export function deleteGuaranteed(session: Session, path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const onError = (error: unknown): void => {
      if (isKeeperError(error, 'noAuth')) reject(toLockError(error));
    };

    let deletion = session.deletions.get(path);
    if (!deletion) {
      deletion = deleteWithRetries(session, path, onError).finally(() => session.deletions.delete(path));
      session.deletions.set(path, deletion);
    }

    void deletion.then(resolve);
  });
}

async function deleteWithRetries(session: Session, path: string, onError: (error: unknown) => void): Promise<boolean> {
  let failures = 0;
  for (let isRetry = false; ; isRetry = true) {
    try {
      const connection = await session.getConnection(Infinity);
      await connection.remove(path);
      return true;
    } catch (error) {
      if (session.endSignal.aborted) return false;
      // On a retry, an earlier attempt whose reply was lost may have deleted the znode.
      if (isKeeperError(error, 'noNode')) return isRetry;
      if (isConnectionLoss(error)) continue;
      onError(error);
      await sleep(exponentialDelay(failures++, MIN_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS));
    }
  }
}
