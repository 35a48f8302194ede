import type { LockRole } from '../core/contract/options.js';

/** The feature that uses a lock. `call` is an ordinary lock. */
export type Role = LockRole | 'call';

/** Identifies a lock in metrics. None of the values comes from the arguments of a call. */
export type LockLabels = Readonly<{
  /** The name of the Locker, which is the backend's name in LockModule. */
  backend: string;
  /** The `label` option, which decorators set to the key template. */
  lock: string;
  role: Role;
}>;

export function toLockLabels(
  backend: string,
  { label, role }: { readonly label: string; readonly role?: LockRole | undefined },
): LockLabels {
  return { backend, lock: label === '' ? '(unlabelled)' : label, role: role ?? 'call' };
}

/** Leaders and jobs request their lock again after a timeout, and are aborted at shutdown. Neither is a failure. */
export function isRoutineRefusal(role: Role, code: string): boolean {
  return (role === 'leader' || role === 'job') && code !== 'LOCK_BACKEND' && code !== 'LOCK_QUOTA';
}
