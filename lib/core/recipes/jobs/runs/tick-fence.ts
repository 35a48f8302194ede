/*
 * A tick runs again if its process dies before it has recorded the end, even if its transaction has committed. A lock
 * token cannot prevent a second commit, because the second run has a higher one. So a job's transaction also checks a
 * fence whose token comes from the tick.
 */

import { createHash } from 'node:crypto';
import { checkResult } from '../../../call/unfinished-result.js';
import { StaleTokenError } from '../../../contract/errors.js';
import { MAX_KEY_BYTES } from '../../../contract/key.js';
import type { InternalLease } from '../../../lease/internal-lease.js';
import type { Lease } from '../../../lease/lease.js';

/** Appended to a job's key to name the fence for its ticks, which is separate from the fence for its lock tokens. */
const TICK_SUFFIX = '#ticks';
const TICK_BACKEND = 'tick';

/** A fencing token derived from a tick. */
export interface TickFence {
  readonly storeKey: string;
  readonly backend: string;
  readonly token: bigint;
}

/**
 * Creates two consecutive tokens that let each tick commit only once. A transaction checks both, which leaves the fence
 * at the larger token. A second transaction for the same tick then fails on the smaller token.
 *
 * @param tick in ms since the Unix epoch
 */
export function createTickFences(storeKey: string, tick: number): readonly [TickFence, TickFence] {
  const fence = { storeKey: shortenKey(storeKey) + TICK_SUFFIX, backend: TICK_BACKEND };
  const token = 2n * BigInt(tick);
  return [
    { ...fence, token },
    { ...fence, token: token + 1n },
  ];
}

export function isTickFence({ backend }: TickFence): boolean {
  return backend === TICK_BACKEND;
}

/** Hashes a long key, because a fence name has the same length limit as a key. */
function shortenKey(storeKey: string): string {
  if (Buffer.byteLength(storeKey + TICK_SUFFIX) <= MAX_KEY_BYTES) return storeKey;
  return createHash('sha256').update(storeKey).digest('hex');
}

/** Whether the error means that a transaction for this tick, or for a newer one, has already committed. */
export function isTickCommitted(error: unknown): boolean {
  return error instanceof StaleTokenError && error.key?.endsWith(TICK_SUFFIX) === true;
}

/**
 * Wraps the callback of a scheduled run. If an earlier attempt committed the tick before its process crashed, the run
 * counts as done.
 */
export function ignoreCommittedTick(work: (lease: Lease) => unknown): (lease: Lease) => Promise<void> {
  return async (lease) => {
    try {
      const result = await work(lease);
      checkResult(result, [lease as InternalLease], work);
    } catch (error) {
      if (!isTickCommitted(error)) throw error;
    }
  };
}
