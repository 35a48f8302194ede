import { jest } from '@jest/globals';
import { type ExecutionContext, HttpException, Logger } from '@nestjs/common';
import { lastValueFrom, throwError } from 'rxjs';
import { LockBackendError, LockBusyError } from 'nestjs-locked';
import { LockErrorInterceptor } from '../../../lib/nest/errors/lock-error.interceptor.js';
import { LocalNonHttpLockError, NonHttpLockError } from '../../../lib/nest/errors/non-http-error.js';

const contextOf = (type: string) =>
  ({ getType: () => type, switchToHttp: () => ({ getResponse: () => undefined }) }) as unknown as ExecutionContext;

/** What comes out of the interceptors of a handler and of its application. */
async function passed(error: unknown, type: string): Promise<unknown> {
  const handler = { handle: () => throwError(() => error) };
  const inner = { handle: () => new LockErrorInterceptor(false).intercept(contextOf(type), handler) };
  const outer = new LockErrorInterceptor(true).intercept(contextOf(type), inner);
  return await lastValueFrom(outer).catch((thrown: unknown) => thrown);
}

describe('LockErrorInterceptor', () => {
  it('has filters for messages find an error that an HTTP client is told of, too, but not over HTTP', async () => {
    jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    const cause = new Error('down');
    const error = new LockBackendError('The store is down.', { key: 'order:7', cause, outcome: 'unknown' });
    const message = await passed(error, 'rpc');
    expect(await passed(error, 'http')).toBe(error);
    expect([error instanceof NonHttpLockError, message instanceof NonHttpLockError]).toEqual([false, true]);
    expect(message).toBeInstanceOf(LockBackendError);
    expect(message).toMatchObject({ code: 'LOCK_BACKEND', key: 'order:7', cause, message: error.message });
    expect((message as Error).stack).toBe(error.stack);
    jest.restoreAllMocks();
  });

  it.each([
    ['rpc', false],
    ['graphql', false],
    ['ws', true],
  ])('knows whether global filters come after it: %s', async (type, isLocal) => {
    expect((await passed(new LockBusyError({}), type)) instanceof LocalNonHttpLockError).toBe(isLocal);
  });

  it('leaves other errors as they are', async () => {
    const error = new Error('other');
    expect(await passed(error, 'rpc')).toBe(error);
    expect(error instanceof NonHttpLockError).toBe(false);
  });
});

it('every LockError is an HttpException, without the `response` for which Apollo would change its code', () => {
  const busy = new LockBusyError({ key: 'order:7' });
  const error: unknown = busy;
  if (!(error instanceof HttpException)) throw new Error('It is not.');
  expect([error.getStatus(), error.name, 'response' in error]).toEqual([409, 'LockBusyError', false]);
  expect(error.getResponse()).toEqual({ statusCode: 409, code: 'LOCK_BUSY', message: busy.message });
});
