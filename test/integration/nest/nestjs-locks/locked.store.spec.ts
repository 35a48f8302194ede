import { Test } from '@nestjs/testing';
import { type LockBackend, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { LockedStore } from 'nestjs-locked/nestjs-locks';
import { provideFakeLocks } from 'nestjs-locked/testing';
import type { Provider } from '@nestjs/common';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { boot } from '../../../support/nest/application.js';
import { LocksModule, LocksStorage } from '../../../support/nestjs-locks/index.js';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';

allowWarnings(
  /\[ExceptionHandler\] LockOptionsError/,
  ...(IS_NESTJS_10 ? [/\[ExceptionHandler\] Option `backend`/, /^LockOptionsError/] : []),
);

/** Starts an application with a stand-in for the LocksModule of `@nestjs/locks`, written from its documentation. */
const start = (options?: LockModuleOptions, lockedStore: Provider = LockedStore) =>
  boot({ imports: [LocksModule.forRoot()], providers: [lockedStore] }, options);

const withoutMarks = (): LockBackend => {
  const backend = memory();
  return Object.create(backend, { name: { value: 'redis-quorum' }, marks: { value: undefined } }) as LockBackend;
};

describe('LockedStore', () => {
  it('registers itself as the storage of @nestjs/locks', async () => {
    const app = await start();
    const source = app.get(LocksStorage).source as LockedStore;
    expect(source).toBe(app.get(LockedStore));
    expect(await source.acquire('job', 'a', 60_000)).toEqual({ acquired: true, fencingToken: expect.any(Number) });
    expect(await source.acquire('job', 'b', 60_000)).toEqual({ acquired: false });
    expect(await source.renew('job', 'a', 60_000)).toBe(true);
    expect(await source.release('job', 'a')).toBe(true);
    await app.close();
  });

  it('keeps its locks in the backend selected with on()', async () => {
    const [main, ledger] = [memory(), memory()];
    const app = await start({ backends: { default: main, ledger } }, LockedStore.on('ledger'));
    await app.get(LockedStore).acquire('job', 'a', 60_000);
    expect((await ledger.marks!.read('@nestjs/locks:job')).text).toBeDefined();
    expect((await main.marks!.read('@nestjs/locks:job')).text).toBeUndefined();
    await app.close();
  });

  it('uses the namespace of LockModule', async () => {
    const backend = memory();
    const app = await start({ backend, namespace: 'shop' });
    await app.get(LockedStore).acquire('job', 'a', 60_000);
    expect((await backend.marks!.read('shop:@nestjs/locks:job')).text).toBeDefined();
    await app.close();
  });

  it('rejects a backend without marks at startup, and explains the fix', async () => {
    await expect(start({ backend: withoutMarks() })).rejects.toMatchObject({
      code: 'LOCK_OPTIONS',
      message: expect.stringMatching(/is redis-quorum, which cannot store .*LockedStore\.on\('name'\)/s),
    });
  });

  it('rejects an unknown backend name at startup', async () => {
    await expect(start(undefined, LockedStore.on('ledger'))).rejects.toMatchObject({
      code: 'LOCK_OPTIONS',
      message: expect.stringContaining("'ledger'"),
    });
  });

  it('does not reconnect after the application has closed', async () => {
    const app = await start();
    const lockedStore = app.get(LockedStore);
    await app.close();
    await expect(lockedStore.acquire('job', 'a', 60_000)).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
  });

  it('works in tests with fake locks', async () => {
    const metadata = { imports: [LocksModule.forRoot()], providers: [LockedStore, ...provideFakeLocks().providers] };
    const app = await Test.createTestingModule(metadata).compile();
    expect(await app.get(LockedStore).acquire('job', 'a', 60_000)).toMatchObject({ acquired: true });
    await app.close();
  });

  it('fails with an explanation when LockService is mocked', async () => {
    const mock = { provide: LockService, useValue: {} };
    const metadata = { imports: [LocksModule.forRoot()], providers: [LockedStore, mock] };
    await expect(Test.createTestingModule(metadata).compile()).rejects.toThrow(/LockService, which was replaced by/);
  });
});
