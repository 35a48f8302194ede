import type { ExecutionContext } from '@nestjs/common';

/** The Node.js response object. Express exposes it directly, and Fastify as `reply.raw`. */
interface RawResponse {
  readonly destroyed: boolean;
  readonly headersSent: boolean;
  once(event: 'close' | 'finish', listener: () => void): unknown;
  setHeader(name: string, value: string): unknown;
}

/** Returns `undefined` if the context is not an HTTP request. */
export function getRawResponse(context: ExecutionContext): RawResponse | undefined {
  if (context.getType() !== 'http') return undefined;
  const response = context.switchToHttp().getResponse<(RawResponse & { raw?: RawResponse }) | undefined>();
  const raw = response?.raw ?? response;
  return typeof raw?.once === 'function' ? raw : undefined;
}

/**
 * Returns a signal that aborts when the client disconnects or the response ends. Returns `undefined` for other
 * transports than HTTP.
 */
export function createDisconnectSignal(context: ExecutionContext): AbortSignal | undefined {
  const raw = getRawResponse(context);
  if (!raw) return undefined;
  const controller = new AbortController();
  const abort = () => {
    controller.abort(new Error('The client disconnected.'));
  };
  // 'close' also fires after a complete response, when nothing is waiting any more. Without a socket, as on AWS Lambda,
  // only 'finish' fires.
  if (raw.destroyed) abort();
  else for (const event of ['close', 'finish'] as const) raw.once(event, abort);
  return controller.signal;
}
