/*
 * The keys of a `once()` task whose key has a UUID or an ObjectId.
 *
 * The task runs under the lower-case key, so it runs once for all spellings. A process that allows `key-spelling`
 * knows only the spelling that it is given. So the task is locked and recorded under that spelling too, and the records
 * that such a process has stored count.
 */

import { getSharingOption } from '../../backend/sharing-option.js';
import { toStoreKey } from '../../contract/key.js';
import { convertsIds } from '../../diagnostics/strict-mode.js';
import { lowerCaseIds, upperCaseIds } from '../../keys/id-case.js';
import type { LockerContext } from '../../lease/context.js';
import { findJoinableLease } from '../../lease/joinable-lease.js';

/** These options are functions of the user, which may reject a spelling that the application never passes. */
const KEY_FUNCTIONS = new Set<unknown>(['keyOf', 'pathOf']);

/** All keys are without the namespace. */
export interface OnceKeys {
  /** The task runs under the lease of this key. */
  readonly main: string;
  /** The caller's spelling, if it is not `main`. */
  readonly given: string | undefined;
  /** The spellings other than `main` whose record can show that the task is done. */
  readonly others: readonly string[];
}

export function getOnceKeys(context: LockerContext, locker: object, key: string, namespace: string): OnceKeys {
  if (!convertsIds(context.strict)) return { main: key, given: undefined, others: [] };

  const lower = lowerCaseIds(key);
  const main = lower === key || isLockedByCaller(locker, toStoreKey(namespace, lower)) ? key : lower;
  const spellings = new Set([key, lower]);
  if (!KEY_FUNCTIONS.has(getSharingOption(context.backend))) spellings.add(upperCaseIds(key));
  spellings.delete(main);
  return { main, given: main === key ? undefined : key, others: [...spellings] };
}

/**
 * Whether the calling code holds the lower-case key. The task then keeps the given spelling, because `once()` is not
 * reentrant, and would wait for its own caller. That caller's lock already excludes the other spellings. The lock of an
 * event's publisher does not, because it can end before the listener's task.
 *
 * A task that calls itself is a mistake in any spelling, and is reported as one.
 */
function isLockedByCaller(locker: object, storeKey: string): boolean {
  const lease = findJoinableLease(locker, storeKey);
  return lease !== undefined && lease.settings.role !== 'once';
}
