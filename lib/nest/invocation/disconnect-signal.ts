import type { ExecutionContext } from '@nestjs/common';
import { DisconnectError } from '../errors/disconnect.error.js';
import { getRawResponse } from '../errors/raw-response.js';
import { onResponseEnd } from '../results/response-end.js';

/**
 * Returns a signal that aborts when the client disconnects or the response ends. Returns `undefined` for other
 * transports than HTTP.
 */
export function createDisconnectSignal(context: ExecutionContext): AbortSignal | undefined {
  const raw = getRawResponse(context);
  if (!raw) return undefined;
  const controller = new AbortController();
  onResponseEnd(raw, () => controller.abort(new DisconnectError()));
  return controller.signal;
}
