import { setTimeout as sleep } from 'node:timers/promises';
import { isNativeError } from 'node:util/types';
import { Logger } from '@nestjs/common';
import { LockBackendError } from '../../core/contract/errors.js';
import type { Locker } from '../../core/locker.js';

const MIGRATED_WITHIN_MS = 10_000;
const LOOK_EVERY_MS = 250;

/** What cannot work is told at boot; a store that is only unreachable may be back before the first lock is wanted. */
export async function checkBackend(locker: Locker, ask: () => Promise<unknown>): Promise<void> {
  try {
    await untilPrepared(locker, ask);
  } catch (error) {
    const isFinal = !(error instanceof LockBackendError) || (error.outcome === 'not-applied' && !error.transient);
    if (isFinal) throw error;
    new Logger('nestjs-locked').warn(
      `The lock store '${locker.name}' does not answer yet. ${error.message}${reasonOf(error)}`,
    );
  }
}

/** At the first deploy a migration may be running, in this application or in another process. */
async function untilPrepared(locker: Locker, ask: () => Promise<unknown>): Promise<void> {
  const until = performance.now() + MIGRATED_WITHIN_MS;
  for (let isTold = false; ; isTold = true) {
    try {
      await ask();
      return;
    } catch (error) {
      const mayWait = error instanceof LockBackendError && error.unprepared && performance.now() < until;
      if (!mayWait) throw error;
    }
    if (!isTold)
      new Logger('nestjs-locked').log(
        `The lock store '${locker.name}' waits for its table: a migration may be running.`,
      );
    await sleep(LOOK_EVERY_MS);
  }
}

/** What the driver said: for the log, and not part of a message that may reach clients. */
function reasonOf({ cause }: LockBackendError): string {
  return isNativeError(cause) && cause.message !== '' ? ` (${cause.message})` : '';
}
