import { LockOptionsError, LockUsageError } from './errors.js';

/** What is wrong with a call can be told before the store is asked. */
type Where = Readonly<{ key: string; backend: string }>;

export function createSelfDeadlockError(where: Where): LockUsageError {
  const cure = 'Use using() to join it, release it first, or call inside detached().';
  return new LockUsageError(`The running work holds this key already and would wait for itself. ${cure}`, where);
}

export function createLockUpgradeError(where: Where): LockUsageError {
  const message =
    'The running work shares this key with others, and asks for it alone. Two that do this would wait for each other for ever. ' +
    'Take the exclusive lock first. Work inside of it can ask for the shared one.';
  return new LockUsageError(message, where);
}

export function createSharedUnsupportedError(where: Where): LockOptionsError {
  const message = `of the store '${where.backend}' can only be 'exclusive', and it has no \`permits\`. Use another store for this key.`;
  return new LockOptionsError('mode', message, where);
}

/** @param here and `earlier`: where the two calls stand in the code */
export function createLockOrderError(
  here: string,
  earlier: string,
  where: Where & { readonly held: readonly string[] },
): LockUsageError {
  const message =
    'Two calls take the same two locks in opposite orders, so each can wait for the other one for ever. Take both locks in one call, ' +
    `or always in the same order. This call: ${here}. The earlier one: ${earlier}.`;
  return new LockUsageError(message, where);
}
