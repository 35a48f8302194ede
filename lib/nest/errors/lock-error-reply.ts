import type { ArgumentsHost } from '@nestjs/common';
import { throwError } from 'rxjs';
import type { LockError } from '../../core/contract/errors.js';
import { logLockError } from './lock-error.log.js';
import { lockErrorToHttp } from './lock-error-to-http.js';

/** A client of socket.io, or a plain WebSocket, whose `emit` tells nobody but this process. */
interface SocketClient {
  readonly readyState?: number;
  emit(event: string, data: unknown): unknown;
  send(text: string): unknown;
}

/** Status of gRPC by status of HTTP; the rest is INTERNAL. */
const GRPC_STATUS: Readonly<Record<number, number>> = {
  400: 3, // INVALID_ARGUMENT
  409: 10, // ABORTED
  423: 10,
  429: 8, // RESOURCE_EXHAUSTED
  503: 14, // UNAVAILABLE
};
const GRPC_INTERNAL = 13;

/** Tells the caller of a handler what happened, in the form of any transport but HTTP. */
export function replyWithLockError(error: LockError, host: ArgumentsHost): unknown {
  const kind = host.getType<string>();
  logLockError(error, kind);
  const { status, body } = lockErrorToHttp(error);
  const { message, code } = body;
  const reply = { status: 'error', message, code };
  switch (kind) {
    case 'rpc': {
      const grpc = { code: GRPC_STATUS[status] ?? GRPC_INTERNAL, message: `${code}: ${message}` };
      return throwError(() => (isGrpc(host) ? grpc : reply));
    }
    case 'ws':
      tellSocket(host.switchToWs().getClient<SocketClient>(), reply);
      return undefined;
    case 'graphql':
      // GraphQL takes `extensions` over from the error it is thrown; a new error, because the stack names the key.
      throw Object.assign(new Error(message), { extensions: { code, status } });
    default:
      throw error;
  }
}

/** Handlers of gRPC get the call itself, too, which answers with metadata. */
function isGrpc(host: ArgumentsHost): boolean {
  const args = host.getArgs<({ readonly sendMetadata?: unknown } | null | undefined)[]>();
  return args.some((one) => typeof one?.sendMetadata === 'function');
}

function tellSocket(client: SocketClient, reply: object): void {
  if (typeof client.readyState === 'number') client.send(JSON.stringify({ event: 'exception', data: reply }));
  else client.emit('exception', reply);
}
