import type { ExecutionContext } from '@nestjs/common';
import { getRawResponse } from '../errors/raw-response.js';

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
