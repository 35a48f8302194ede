import { randomUUID } from 'node:crypto';
import type { Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../timing/poll-until.js';

/**
 * Waits until the locker is connected to its backend. On a busy machine, the first connection can take longer than the
 * timeout of a single call.
 */
export async function ensureConnected<L extends Locker>(locker: L): Promise<L> {
  await pollUntil('the backend is reachable', () => locker.using(randomUUID(), { wait: 0 }, () => true));
  return locker;
}
