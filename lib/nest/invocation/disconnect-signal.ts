import { AsyncLocalStorage } from 'node:async_hooks';
import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import type { Observable } from 'rxjs';

/** The handler that is about to be called, and the disconnect signal of its request. */
interface HandlerCall {
  readonly handler: object;
  readonly signal: AbortSignal;
}

const currentCall = new AsyncLocalStorage<HandlerCall | undefined>();

/**
 * Passes a disconnect signal to a `@Locked` handler, so that it stops waiting for the lock when the HTTP client
 * disconnects.
 */
export class DisconnectSignalInterceptor implements NestInterceptor {
  /** @param handler identifies the handler in calls to `getDisconnectSignal` */
  constructor(private readonly handler: object) {}

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const signal = createDisconnectSignal(context);
    return signal ? currentCall.run({ handler: this.handler, signal }, () => next.handle()) : next.handle();
  }
}

/**
 * Returns the disconnect signal of the current request, if it is meant for this handler. Other locks in the same
 * request, such as those that an interceptor acquires, do not receive the signal.
 */
export function getDisconnectSignal(handler: object): AbortSignal | undefined {
  const call = currentCall.getStore();
  return call?.handler === handler ? call.signal : undefined;
}

/**
 * Hides the signal from the handler's body. The handler keeps running after a disconnect, and a recursive call must not
 * be aborted.
 */
export function runWithoutDisconnectSignal<T>(callback: () => T): T {
  return currentCall.getStore() ? currentCall.run(undefined, callback) : callback();
}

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
