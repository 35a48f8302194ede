import { createHash } from 'node:crypto';
import { StaleTokenError } from '../../contract/errors.js';
import { MAX_KEY_BYTES } from '../../contract/key.js';

/** Behind the name of a job: where its ticks are fenced, beside its tokens. */
const TICKS = '#ticks';

/** A fence that lets each tick in once, as two tokens: the second one is larger, and stays. */
export interface TickFence {
  readonly storeKey: string;
  readonly backend: string;
  readonly token: bigint;
}

/** @param tick in ms since 1970 */
export function createTickFences(storeKey: string, tick: number): readonly [TickFence, TickFence] {
  const fence = { storeKey: nameOf(storeKey) + TICKS, backend: 'tick' };
  const token = 2n * BigInt(tick);
  return [
    { ...fence, token },
    { ...fence, token: token + 1n },
  ];
}

/** The name of a fence has the length of a key at most. */
function nameOf(storeKey: string): string {
  if (Buffer.byteLength(storeKey + TICKS) <= MAX_KEY_BYTES) return storeKey;
  return createHash('sha256').update(storeKey).digest('hex');
}

/** Whether the error says that a transaction for this tick, or a newer one, was committed before. */
export function isTickCommitted(error: unknown): boolean {
  return error instanceof StaleTokenError && error.key?.endsWith(TICKS) === true;
}
