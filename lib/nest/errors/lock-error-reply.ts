import type { ArgumentsHost } from '@nestjs/common';
import { throwError } from 'rxjs';
import type { LockError } from '../../core/contract/errors.js';
import { findBrokerDelivery } from '../messages/delivery.js';
import { logLockError } from './lock-error.log.js';
import { lockErrorToHttp } from './lock-error-to-http.js';

/**
 * A socket.io client or a plain WebSocket. On a plain WebSocket, `emit` only raises a local event and sends nothing.
 */
interface SocketClient {
  readonly readyState?: number;
  emit(event: string, data: unknown): unknown;
  send(text: string): unknown;
}

/** Maps HTTP status codes to gRPC status codes. All others map to INTERNAL. */
const GRPC_STATUS: Readonly<Record<number, number>> = {
  400: 3, // INVALID_ARGUMENT
  409: 10, // ABORTED
  423: 10,
  429: 8, // RESOURCE_EXHAUSTED
  503: 14, // UNAVAILABLE
};
const GRPC_INTERNAL = 13;

/** Logs a lock error and reports it to an RPC, WebSocket or GraphQL client, in the format of that transport. */
export function replyWithLockError(error: LockError, host: ArgumentsHost): unknown {
  const transport = host.getType<string>();
  logLockError(error, host);
  const { status, body } = lockErrorToHttp(error);
  const { message, code, completed } = body;
  const outcome = completed === undefined ? {} : { completed };
  const reply = { status: 'error', message, code, ...outcome };

  switch (transport) {
    case 'rpc': {
      const suffix = completed === undefined ? '' : ` (completed: ${String(completed)})`;
      const grpc = { code: GRPC_STATUS[status] ?? GRPC_INTERNAL, message: `${code}: ${message}${suffix}` };
      return findBrokerDelivery(host)?.onUnhandledError(error) ?? throwError(() => (isGrpc(host) ? grpc : reply));
    }
    case 'ws':
      sendSocketException(host.switchToWs().getClient<SocketClient>(), reply);
      return undefined;
    case 'graphql':
      // GraphQL copies `extensions` from the thrown error. Throw a new error, because the stack of the original
      // contains the key.
      throw Object.assign(new Error(message), { extensions: { code, status, ...outcome } });
    default:
      throw error;
  }
}

/** Detects a gRPC handler by its call object, the only argument that has `sendMetadata`. */
function isGrpc(host: ArgumentsHost): boolean {
  const args = host.getArgs<({ readonly sendMetadata?: unknown } | null | undefined)[]>();
  return args.some((arg) => typeof arg?.sendMetadata === 'function');
}

function sendSocketException(client: SocketClient, reply: object): void {
  if (typeof client.readyState === 'number') client.send(JSON.stringify({ event: 'exception', data: reply }));
  else client.emit('exception', reply);
}
