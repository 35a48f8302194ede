// The class, the code and the HTTP status of the errors that calls throw.
import { deepEqual, ok, rejects } from 'node:assert/strict';
import {
  currentLease,
  isLockError,
  LockAbortedError,
  LockBackendError,
  LockBusyError,
  Locked,
  Locker,
  LockError,
  lockErrorToHttp,
  LockKeyError,
  LockLostError,
  LockNotBoundError,
  LockOptionsError,
  LockQuotaError,
  LockShutdownError,
  LockTimeoutError,
  LockUsageError,
  memory,
} from 'nestjs-locked';
import { createUnavailableBackend, untilAborted } from './support.js';

class Unbound {
  @Locked('order')
  async ship(): Promise<void> {}
}

async function expectError(
  call: () => unknown,
  type: abstract new (...args: never[]) => LockError,
  code: string,
  status: number,
): Promise<void> {
  await rejects(
    async () => await call(),
    (error) => {
      ok(error instanceof type && error instanceof LockError && isLockError(error));
      const response = lockErrorToHttp(error);
      deepEqual([error.code, response.body.code, response.status], [code, code, status]);
      return true;
    },
  );
}

export async function useErrors(): Promise<void> {
  const locks = new Locker(memory({ singleProcess: true }), { quota: { held: 1 } });
  const unavailable = new Locker(createUnavailableBackend(), { wait: 0 });

  const lease = await locks.acquire('order');
  await expectError(() => locks.acquire('order', { wait: 0 }), LockBusyError, 'LOCK_BUSY', 409);
  await expectError(() => locks.acquire('order', { wait: 20 }), LockTimeoutError, 'LOCK_TIMEOUT', 423);
  await expectError(
    () => locks.acquire('order', { signal: AbortSignal.abort() }),
    LockAbortedError,
    'LOCK_ABORTED',
    503,
  );
  await expectError(() => locks.acquire('stock'), LockQuotaError, 'LOCK_QUOTA', 429);
  await lease.release();

  await expectError(() => locks.using('order', { maxHold: 200 }, untilAborted), LockLostError, 'LOCK_LOST', 500);
  await expectError(() => unavailable.acquire('order'), LockBackendError, 'LOCK_BACKEND', 503);
  await expectError(() => locks.acquire(''), LockKeyError, 'LOCK_KEY', 400);
  await expectError(() => locks.acquire('order', { lease: 1 }), LockOptionsError, 'LOCK_OPTIONS', 500);
  await expectError(() => currentLease(), LockUsageError, 'LOCK_USAGE', 500);
  await expectError(() => new Unbound().ship(), LockNotBoundError, 'LOCK_NOT_BOUND', 500);

  await Promise.all([locks.close(), unavailable.close()]);
  await expectError(() => locks.acquire('order'), LockShutdownError, 'LOCK_SHUTDOWN', 503);
}
