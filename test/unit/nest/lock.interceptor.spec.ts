import { type CallHandler, type ExecutionContext } from '@nestjs/common';
import { lastValueFrom, of } from 'rxjs';
import { LockService, UseLock } from 'nestjs-locked';
import { FakeLocks } from 'nestjs-locked/testing';
import { LockInterceptor } from '../../../lib/nest/invocation/lock.interceptor.js';

class Handlers {
  @UseLock(() => 'busy', { onBusy: 'skip' })
  skips(): string {
    return 'worked';
  }

  free(): string {
    return 'worked';
  }
}

const createContext = (handler: object) =>
  ({ getHandler: () => handler, getClass: () => Handlers, getType: () => 'graphql' }) as unknown as ExecutionContext;
const next: CallHandler = { handle: () => of('worked') };

describe('LockInterceptor', () => {
  it('emits undefined for a skipped handler, instead of completing without a value', async () => {
    const fake = new FakeLocks();
    const interceptor = new LockInterceptor(fake.locks);
    const run = () => lastValueFrom(interceptor.intercept(createContext(Handlers.prototype.skips), next));
    expect(await run()).toBe('worked');
    fake.busy('busy');
    expect(await run()).toBeUndefined();
  });

  it('acquires no lock for a handler without @UseLock', async () => {
    const fake = new FakeLocks();
    const interceptor = new LockInterceptor(fake.locks);
    expect(await lastValueFrom(interceptor.intercept(createContext(Handlers.prototype.free), next))).toBe('worked');
    expect(fake.keys).toEqual([]);
  });

  it('fails instead of running unlocked when LockService is mocked', async () => {
    const mock = { using: () => Promise.resolve('unlocked') } as unknown as LockService;
    const result = new LockInterceptor(mock).intercept(createContext(Handlers.prototype.skips), next);
    await expect(lastValueFrom(result)).rejects.toMatchObject({ code: 'LOCK_NOT_BOUND' });
  });
});
