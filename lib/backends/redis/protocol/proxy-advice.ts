// A proxy that does not support INFO fails the startup checks, or the driver's ready check before them. Its errors look
// like those of a broken network, so the message names the proxy as another possible cause.

import { LockBackendError } from '../../../core/contract/errors.js';
import { isClosedByServer } from '../client/error.kinds.js';

const ADVICE =
  'Another possible cause is a proxy that does not support INFO, such as twemproxy. If so, connect to Redis directly.';

const UNKNOWN_INFO = /(unknown|unsupported) command\W+info\b/i;

/** Whether this failure of INFO, or of a handshake that includes INFO, is what a proxy causes. */
export function isInfoRefusal(cause: unknown): boolean {
  return UNKNOWN_INFO.test(String(cause)) || isClosedByServer(cause);
}

export function addProxyAdvice({ message, backend, cause, outcome, transient }: LockBackendError): LockBackendError {
  return new LockBackendError(`${message} ${ADVICE}`, { backend, cause, outcome, transient });
}

/** ioredis resends INFO after each reconnect, so the command never fails by itself. */
export function createRepeatedCloseError(): LockBackendError {
  return new LockBackendError(
    `Redis did not respond to the startup checks, and closed the connection repeatedly. Check the network. ${ADVICE}`,
    { backend: 'redis', outcome: 'unknown' },
  );
}
