import { Logger } from '@nestjs/common';
import type { LockError } from '../../core/contract/errors.js';
import { systemClock } from '../../core/util/clock.js';
import { ExpiringMap } from '../../core/util/expiring-map.js';

/** Clients can cause 4xx errors at any rate, so the same warning is logged at most once in this interval. */
const WARNING_INTERVAL_MS = 60_000;

/** Errors that were already logged. One error can pass through several of this package's interceptors and filters. */
const logged = new WeakSet<LockError>();
const recentWarnings = new ExpiringMap<true>();

/**
 * Logs a lock error that is sent to a client. The client does not receive `error.message`, and NestJS does not log an
 * HttpException, so the developer would otherwise never see the message.
 */
export function logLockError(error: LockError, transport: string): void {
  if (logged.has(error)) return;
  logged.add(error);
  const logger = new Logger('nestjs-locked');
  if (error.status >= 500) logger.error(error);
  // RPC errors are not rate-limited: the sender of an event gets no reply, so the log is the only record of the
  // failure.
  else if (transport === 'rpc') logger.warn(error);
  else warnRateLimited(logger, error, transport);
}

/** Makes {@link logLockError} skip an error that is logged elsewhere. */
export function markAsLogged(error: LockError): void {
  logged.add(error);
}

function warnRateLimited(logger: Logger, { code, message, key }: LockError, transport: string): void {
  // Messages that differ only in numbers, such as the time waited, count as the same warning. The key is ignored too.
  const signature = `${code} ${message.replaceAll(/\d+/g, '')}`;
  if (recentWarnings.has(signature)) return;
  recentWarnings.set(signature, true, systemClock.mono() + WARNING_INTERVAL_MS);
  const details = key === undefined ? transport : `${transport}, key ${JSON.stringify(key)}`;
  logger.warn(`A request failed with ${code} (${details}). ${message} This warning is logged at most once a minute.`);
}
