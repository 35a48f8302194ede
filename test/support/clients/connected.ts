import { randomUUID } from 'node:crypto';
import type { Locker } from '../../../lib/core/index.js';
import { askUntil } from '../timing/ask-until.js';

/**
 * Connects a client to its store before the test begins. On a busy machine the first connection can take longer than one call
 * may take.
 */
export async function connected<L extends Locker>(locker: L): Promise<L> {
  await askUntil('the store is reached', () => locker.using(randomUUID(), { wait: 0 }, () => true));
  return locker;
}
