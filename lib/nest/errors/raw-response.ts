import type { ExecutionContext } from '@nestjs/common';
import type { RawResponse } from '../results/response-end.js';

/** Returns `undefined` if the context is not an HTTP request. */
export function getRawResponse(context: ExecutionContext): RawResponse | undefined {
  if (context.getType() !== 'http') return undefined;
  const response = context.switchToHttp().getResponse<(RawResponse & { raw?: RawResponse }) | undefined>();
  const raw = response?.raw ?? response;
  return typeof raw?.once === 'function' ? raw : undefined;
}
