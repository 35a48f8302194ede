/*
 * Keeps a server that has just restarted from granting a lock that its holder is about to restore (see
 * `recovery/restart-recovery.ts`).
 *
 * The driver resends unanswered commands as soon as it has reconnected, before this process knows the server. On a
 * restarted server, a resent request would be granted. Even if nobody uses that grant, it forbids the holder to restore
 * its lock.
 *
 * A new server has no cached scripts, so it answers such a request with NOSCRIPT. To keep it that way, a process does
 * not load the lock script until it has identified the server and any pause has ended. An acquire request that is
 * "guarded" fails with `GRANT_WITHHELD` in that time. Other operations use a copy of the script, which has another
 * hash.
 */

import { createHash } from 'node:crypto';
import { SOURCE } from '../lua/lock.script.js';

export interface Script {
  readonly source: string;
  readonly sha: string;
}

type Batch = readonly { readonly isGuarded: boolean }[];

const ORIGINAL = createScript(SOURCE);
const COPY = createScript(`${SOURCE}-- A copy that gets no guarded request.\n`);

/** The failure of a batch that was not run, because it contains a request for a lock. */
export const GRANT_WITHHELD = new Error('The request was not sent to a server that may have lost its locks.');

/** Chooses between the lock script and its copy. */
export class ScriptChooser {
  /**
   * Set from the first miss (a NOSCRIPT reply) while no grants are allowed, so that later batches do not miss the
   * original too.
   */
  #prefersCopy = false;

  constructor(private readonly allowsGrant: () => boolean) {}

  chooseFirst(batch: Batch): Script {
    this.#prefersCopy &&= !this.allowsGrant();
    return this.#prefersCopy && !hasGuardedRequest(batch) ? COPY : ORIGINAL;
  }

  /** @throws GRANT_WITHHELD */
  chooseAfterMiss(batch: Batch): Script {
    if (this.allowsGrant()) return ORIGINAL;
    if (hasGuardedRequest(batch)) throw GRANT_WITHHELD;

    this.#prefersCopy = true;
    return COPY;
  }
}

function createScript(source: string): Script {
  return { source, sha: createHash('sha1').update(source).digest('hex') };
}

function hasGuardedRequest(batch: Batch): boolean {
  return batch.some(({ isGuarded }) => isGuarded);
}
