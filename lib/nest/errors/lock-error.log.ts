import { Logger } from '@nestjs/common';
import type { LockError } from '../../core/contract/errors.js';

/** An error passes several interceptors and filters of ours on its way out. */
const logged = new WeakSet<LockError>();

/** Logs what its caller cannot help: NestJS itself does not log what is an HttpException. */
export function logLockError(error: LockError, transport: string): void {
  if (logged.has(error)) return;
  logged.add(error);
  const logger = new Logger('nestjs-locked');
  // From 500 on it is ours to look at; below, the client is told. Who sent an event is not.
  if (error.status >= 500) logger.error(error);
  else if (transport === 'rpc') logger.warn(error);
}
