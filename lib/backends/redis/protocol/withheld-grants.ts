/*
 * The driver resends unanswered commands as soon as it has reconnected, before this process knows the server. On a restarted
 * server, a resent request would be granted. Even if nobody uses that grant, it forbids the holder to restore its lock.
 *
 * A new server has no cached scripts, so it answers such a request with NOSCRIPT. To keep it that way, a process that allows
 * no grants never loads the lock script. Its other operations send a copy, which has another hash.
 */

import { SOURCE } from '../lua/lock.script.js';
import type { Operation } from './batcher.js';

const COPY_OF_SOURCE = `${SOURCE}-- A copy that is never called by its hash.\n`;

/** The failure of a batch that was not run, because it contains a request for a lock. */
export const GRANT_WITHHELD = new Error('The request was not sent to a server that may have lost its locks.');

/** @throws GRANT_WITHHELD */
export function chooseSource(batch: readonly Operation[], allowsGrant: boolean): string {
  if (allowsGrant) return SOURCE;
  if (batch.some(({ isGuarded }) => isGuarded)) throw GRANT_WITHHELD;
  return COPY_OF_SOURCE;
}
