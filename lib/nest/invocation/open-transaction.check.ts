/*
 * A lock that is acquired inside a transaction is released before COMMIT, so its next holder does not see the writes.
 * That is refused, with two exceptions that only cause a warning:
 *
 * - A read lock or a permit does not promise that the next holder sees any writes.
 * - In an event handler or in `detached()`, the transaction is probably the publisher's. NestJS only logs the error of a
 *   handler, so a refusal would lose the event.
 */

import { isHandedOff } from '../../core/async-context/hand-off.js';
import { refuseInTransaction } from '../../core/call/transaction-refusal.js';
import type { Locker } from '../../core/locker.js';
import { getProbe } from '../../core/locker-probe.js';
import type { LockedMethod } from '../metadata/method.description.js';
import { logWarning } from '../service/log-warning.js';

const warnedMethods = new WeakMap<Locker, Set<string>>();

/**
 * Call this before a method without `transaction` acquires its lock. It warns at most once per method.
 *
 * @throws LockUsageError if the lock is refused
 */
export function checkOpenTransaction({ name, rule }: LockedMethod, locker: Locker, keys: unknown): void {
  const { context } = getProbe(locker);
  // If the caller already holds the keys, an outer call releases them.
  if (!context.isInTransaction?.() || rule.isReentrant(locker, keys)) return;

  const message =
    `${name} acquires its lock inside a transaction. The lock is released before the transaction commits, so the next holder ` +
    'will not see the writes. Put @Locked above @Transactional, or start the transaction inside the locked method. ' +
    'If its caller has `transaction: true`, add the key to that caller, or call the method in afterCommit().';
  const mayRefuse = rule.getSettings(locker).mode === 'exclusive' && !isHandedOff();
  if (mayRefuse) refuseInTransaction(context, 'module-lock-in-transaction', message);

  const warned = warnedMethods.get(locker) ?? new Set<string>();
  if (warned.has(name)) return;
  warnedMethods.set(locker, warned.add(name));
  logWarning(message, mayRefuse ? 'module-lock-in-transaction' : 'module-lock-beside-transaction');
}
