import { isLockError } from '../../core/contract/errors.js';
import type { Settings } from '../../core/contract/options.js';
import type { LockEvent } from '../../core/diagnostics/channel.js';
import type { Locker } from '../../core/locker.js';

/** A locked message handler, as it appears in logs and events. */
export interface HandlerSource {
  /** For example `OrdersController.onPaid`. */
  readonly handler: string;
  readonly locker: Locker;
  readonly settings: Settings;
}

/** Acquires the lock for one message and runs its handler. It can be repeated as long as the handler has not started. */
export interface LockAttempt extends HandlerSource {
  readonly storeKeys: readonly string[];
  run(settings: Settings, onStart: () => void): Promise<unknown>;
}

const PERMANENT_CODES = new Set(['LOCK_KEY', 'LOCK_USAGE', 'LOCK_OPTIONS']);

/** Whether every later attempt for the same message would fail in the same way. */
export function isPermanent(error: unknown): boolean {
  return isLockError(error) && PERMANENT_CODES.has(error.code);
}

/** Returns the fields that all diagnostics events have. */
export function describeSource({ locker, settings }: HandlerSource): LockEvent {
  return { locker: locker.id, name: locker.name, backend: locker.backend.name, label: settings.label };
}
