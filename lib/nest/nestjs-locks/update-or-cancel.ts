// `@nestjs/locks` does not release a lock whose `acquire()` has thrown. But the write may have reached the backend, and
// the key would then stay locked until its `ttl` ends. This file cancels such a grant in the background.

import { isOutage, LockBackendError } from '../../core/contract/errors.js';
import type { MarkStore } from '../../core/contract/marks.js';
import { type Decision, type Grant, type GrantSnapshot, GrantStore } from '../../core/recipes/claims/grant-store.js';
import { systemClock } from '../../core/time/clock.js';
import { exponentialDelay, sleep } from '../../core/time/retry.js';

const FIRST_RETRY_DELAY_MS = 50;
const MAX_RETRY_DELAY_MS = 2_000;

/** A write whose outcome is unknown. */
interface UnconfirmedWrite {
  readonly grant: Grant;
  /** The text that the write expects, and the text that it stores. */
  readonly texts: readonly (string | undefined)[];
}

/**
 * Like `GrantStore.update`, for a caller that never releases a lock after an error. If a write fails with an unknown
 * outcome, its grant is cancelled in the background.
 *
 * @param isClosed whether the backend must no longer be used
 */
export async function updateOrCancel<T>(
  marks: MarkStore,
  markKey: string,
  decide: (snapshot: GrantSnapshot) => Decision<T>,
  isClosed: () => boolean,
): Promise<T | undefined> {
  let grant: Grant | undefined;
  let expiresAt = 0;
  const replace: MarkStore['replace'] = async (key, expected, text, keepMs) => {
    try {
      return await marks.replace(key, expected, text, keepMs);
    } catch (error) {
      if (grant && error instanceof LockBackendError && error.outcome === 'unknown') {
        const write = { grant, texts: [expected, text] };
        void retryDuringOutage(() => cancel(marks, key, write), expiresAt, isClosed);
      }

      throw error;
    }
  };

  return await new GrantStore({ read: (key) => marks.read(key), replace }).update(markKey, (snapshot) => {
    const decision = decide(snapshot);
    grant = decision.write;
    expiresAt = systemClock.mono() + (grant?.endsAt ?? 0) - snapshot.now;
    return decision;
  });
}

/**
 * Stores the grant as released, unless the mark has changed in another way since. That covers both cases: it undoes a
 * write that was applied, and it makes the compare-and-set of a write that is still in transit fail. The write is
 * recognised by its text, because another call may have got the key with the same owner and token.
 */
async function cancel(marks: MarkStore, markKey: string, { grant, texts }: UnconfirmedWrite): Promise<void> {
  let isAffected = false;
  const read: MarkStore['read'] = async (key) => {
    const mark = await marks.read(key);
    isAffected = texts.includes(mark.text);
    return mark;
  };

  const grants = new GrantStore({ read, replace: (...change) => marks.replace(...change) });
  await grants.update(markKey, () => ({ result: undefined, ...(isAffected && { write: { ...grant, endsAt: 0 } }) }));
}

/** Never rejects: the caller has already received the backend's error, and the lock expires at `until` anyway. */
async function retryDuringOutage(attempt: () => Promise<void>, until: number, isClosed: () => boolean): Promise<void> {
  for (let retry = 0; !isClosed() && systemClock.mono() < until; retry++) {
    const mustRetry = await attempt().then(() => false, isOutage);
    if (!mustRetry) return;
    await sleep(exponentialDelay(retry, FIRST_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS));
  }
}
