import type { Db } from 'mongodb';
import { toRolledBackError } from '../../../core/call/call-outcome.js';
import { LockUsageError } from '../../../core/contract/errors.js';
import { ContextSlot } from '../../../core/async-context/context-slot.js';
import type { FencingToken } from '../../check/fencing-token.js';
import { warnAtCallSite } from '../../check/warn-at-call-site.js';

/** The fences of each transaction that encloses the current async context. A set is emptied when its callback ends. */
const scopes = new ContextSlot<readonly Set<string>[]>();

/**
 * Warns if a fenced transaction encloses the caller. Returns a function that runs the new transaction's callback.
 *
 * @throws LockUsageError if an enclosing transaction has locked one of the fences, so that each would wait for the other
 */
export function createTransactionScope({ client }: Db, namespace: string, fences: readonly FencingToken[]) {
  const server = client.options.srvHost ?? client.options.hosts.join();
  const toId = ({ storeKey }: FencingToken): string => `${server} ${namespace} ${storeKey}`;
  const enclosing = (scopes.getStore() ?? []).filter((ids) => ids.size > 0);
  const locked = fences.find((fence) => enclosing.some((ids) => ids.has(toId(fence))));

  if (locked) {
    const message =
      'A fenced transaction on this key is already open, and the inner one would wait for it. Pass the outer `session` to the inner code instead.';
    throw new LockUsageError(message, { key: locked.storeKey, backend: locked.backend });
  }

  if (enclosing.length > 0) {
    warnAtCallSite(
      'fencing-nested-mongodb-transaction',
      'A MongoDB fenced transaction was started inside another one. It commits on its own, even if the outer one rolls back or is retried. Lock all keys in one call, and use one transaction.',
    );
  }

  return async <T>(work: () => Promise<T>): Promise<T> => {
    const ids = new Set(fences.map(toId));

    try {
      return await scopes.run([...enclosing, ids], work);
    } catch (error) {
      throw toRolledBackError(error);
    } finally {
      ids.clear();
    }
  };
}
