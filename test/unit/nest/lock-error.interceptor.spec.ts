import { jest } from '@jest/globals';
import { type ExecutionContext, HttpException, Logger } from '@nestjs/common';
import { lastValueFrom, throwError } from 'rxjs';
import { LockBackendError, LockBusyError } from 'nestjs-locked';
import { LockErrorInterceptor } from '../../../lib/nest/errors/lock-error.interceptor.js';
import { LocalNonHttpLockError, NonHttpLockError } from '../../../lib/nest/errors/non-http-error.js';

const createContext = (type: string) =>
  ({
    getType: () => type,
    getArgs: () => [],
    getHandler: () => Object,
    switchToHttp: () => ({ getResponse: () => undefined }),
  }) as unknown as ExecutionContext;

/** Passes an error through a handler's interceptor and then the global one, and returns the error that comes out. */
async function interceptError(error: unknown, type: string): Promise<unknown> {
  const handler = { handle: () => throwError(() => error) };
  const inner = { handle: () => new LockErrorInterceptor(false).intercept(createContext(type), handler) };
  const outer = new LockErrorInterceptor(true).intercept(createContext(type), inner);
  return await lastValueFrom(outer).catch((thrown: unknown) => thrown);
}

describe('LockErrorInterceptor', () => {
  it('tags a copy of the error for RPC, and leaves the original untagged for HTTP', async () => {
    jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    const cause = new Error('down');
    const error = new LockBackendError('The backend is down.', { key: 'order:7', cause, outcome: 'unknown' });
    const tagged = await interceptError(error, 'rpc');
    expect(await interceptError(error, 'http')).toBe(error);
    expect([error instanceof NonHttpLockError, tagged instanceof NonHttpLockError]).toEqual([false, true]);
    expect(tagged).toBeInstanceOf(LockBackendError);
    expect(tagged).toMatchObject({ code: 'LOCK_BACKEND', key: 'order:7', cause, message: error.message });
    expect((tagged as Error).stack).toBe(error.stack);
    jest.restoreAllMocks();
  });

  it.each([
    ['rpc', false],
    ['graphql', false],
    ['ws', true],
  ])('records whether global filters will see the error: %s', async (type, isLocal) => {
    expect((await interceptError(new LockBusyError({}), type)) instanceof LocalNonHttpLockError).toBe(isLocal);
  });

  it('passes on other errors unchanged', async () => {
    const error = new Error('other');
    expect(await interceptError(error, 'rpc')).toBe(error);
    expect(error instanceof NonHttpLockError).toBe(false);
  });
});

it('a LockError is an HttpException without `response`, so that Apollo does not replace its code', () => {
  const busy = new LockBusyError({ key: 'order:7' });
  const error: unknown = busy;
  if (!(error instanceof HttpException)) throw new Error('Expected an HttpException.');
  expect([error.getStatus(), error.name, 'response' in error]).toEqual([409, 'LockBusyError', false]);
  expect(error.getResponse()).toEqual({
    statusCode: 409,
    code: 'LOCK_BUSY',
    message: 'The resource is in use. Try again later.',
  });
});
