import { AsyncLocalStorage } from 'node:async_hooks';
import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import type { Observable } from 'rxjs';

/** A handler that is about to be called, and the signal of its client. */
interface Called {
  readonly handler: object;
  readonly signal: AbortSignal;
}

const calls = new AsyncLocalStorage<Called | undefined>();

/** Tells one `@Locked` handler when the client has hung up, for then nobody waits for the lock any more. */
export class DisconnectSignalInterceptor implements NestInterceptor {
  /** @param handler by which `callerSignal` knows it */
  constructor(private readonly handler: object) {}

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const signal = createDisconnectSignal(context);
    return signal ? calls.run({ handler: this.handler, signal }, () => next.handle()) : next.handle();
  }
}

/** Signal of the client who calls this handler. Locks that are taken by anybody else, as an interceptor, know nothing of the client. */
export function getDisconnectSignal(handler: object): AbortSignal | undefined {
  const called = calls.getStore();
  return called?.handler === handler ? called.signal : undefined;
}

/** A handler runs on when its client is gone, and may call itself. */
export function runWithoutDisconnectSignal<T>(work: () => T): T {
  return calls.getStore() ? calls.run(undefined, work) : work();
}

/** The raw response of Node: Express gives it as it is, Fastify inside of its own. */
interface RawResponse {
  readonly destroyed: boolean;
  readonly headersSent: boolean;
  once(event: 'close' | 'finish', listener: () => void): unknown;
  setHeader(name: string, value: string): unknown;
}

/** `undefined` for everything that is no HTTP request. */
export function getRawResponse(context: ExecutionContext): RawResponse | undefined {
  if (context.getType() !== 'http') return undefined;
  const response = context.switchToHttp().getResponse<(RawResponse & { raw?: RawResponse }) | undefined>();
  const raw = response?.raw ?? response;
  return typeof raw?.once === 'function' ? raw : undefined;
}

/** Aborts when the client of an HTTP request hangs up; `undefined` for everything that is no HTTP request. */
export function createDisconnectSignal(context: ExecutionContext): AbortSignal | undefined {
  const raw = getRawResponse(context);
  if (!raw) return undefined;
  const hangUp = new AbortController();
  const gone = () => {
    hangUp.abort(new Error('The client hung up.'));
  };
  // It also closes when all is answered; then nobody waits any more. Where there is no socket, as on AWS Lambda, it only finishes.
  if (raw.destroyed) gone();
  else for (const event of ['close', 'finish'] as const) raw.once(event, gone);
  return hangUp.signal;
}
