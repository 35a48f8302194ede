import { LockQuotaError } from '../../../lib/core/index.js';
import { failure, NO_LEAKS, Fixture } from '../../support/core/fixture.js';

describe('quota', () => {
  test('F62: limits the number of held keys', async () => {
    const fixture = new Fixture({ quota: { held: 2 } });
    const one = await fixture.locker.acquire('one');
    const two = await fixture.locker.acquire('two');
    const message = expect.stringContaining('keys held or waited for in this process (limit 2)');
    const error = { code: 'LOCK_QUOTA', key: 'three', backend: 'memory', message };
    expect(await failure(fixture.locker.acquire('three'))).toMatchObject(error);
    await one.release();
    const three = await fixture.locker.acquire('three');
    await Promise.all([two.release(), three.release()]);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    await fixture.locker.close();
  });

  test('limits the number of held keys under concurrent calls', async () => {
    const fixture = new Fixture({ quota: { held: 3 } });
    const all = await Promise.allSettled(Array.from({ length: 10 }, (_, i) => fixture.locker.acquire(String(i))));
    expect(all.filter((result) => result.status === 'fulfilled')).toHaveLength(3);
    expect(fixture.locker.counts()).toEqual({ held: 3, waiting: 0 });
  });

  test('does not count a waiter for a locally held key as another key', async () => {
    const fixture = new Fixture({ quota: { held: 1 } });
    const first = await fixture.locker.acquire('k');
    const second = fixture.locker.acquire('k');
    await first.release();
    expect((await second).state).toBe('held');
  });

  test('limits waiters per key and in total, and does not count rejected callers', async () => {
    const fixture = new Fixture({ quota: { waiting: 3, waitingPerKey: 2 } });
    await fixture.createLocker().acquire('a');
    await fixture.createLocker().acquire('b');
    const controller = new AbortController();
    const wait = (key: string): Promise<unknown> => failure(fixture.locker.acquire(key, { signal: controller.signal }));
    const first = [wait('a'), wait('a')];
    const tooMany = (what: string): unknown => ({ code: 'LOCK_QUOTA', message: expect.stringContaining(what) });
    expect(await wait('a')).toMatchObject({ status: 429 });
    expect(await wait('a')).toMatchObject(tooMany('callers waiting for this key in this process (limit 2)') as object);
    first.push(wait('b'));
    expect(await wait('b')).toMatchObject(tooMany('callers waiting for locks in this process (limit 3)') as object);
    expect(await wait('c')).toBeInstanceOf(LockQuotaError);
    expect(fixture.locker.counts()).toEqual({ held: 0, waiting: 3 });
    controller.abort();
    for (const error of await Promise.all(first)) expect(error).toMatchObject({ code: 'LOCK_ABORTED' });
    await fixture.locker.close();
  });

  test('a full queue throws even with `onBusy`', async () => {
    const fixture = new Fixture({ quota: { waitingPerKey: 1 } });
    const lease = await fixture.locker.acquire('k');
    const call = () => fixture.locker.using('k', { onBusy: 'skip' }, () => 'ran');
    const first = call();
    expect(await failure(call())).toBeInstanceOf(LockQuotaError);
    await lease.release();
    expect(await first).toBe('ran');
  });

  test('an undefined limit uses the default instead of disabling the limit', async () => {
    const fixture = new Fixture({ quota: { waitingPerKey: undefined } as never });
    await fixture.createLocker().acquire('k');
    const all = Array.from({ length: 1_001 }, () => failure(fixture.locker.acquire('k', { wait: 10 })));
    await fixture.clock.advance(100);
    const codes = (await Promise.all(all)).map((error) => (error as LockQuotaError).code);
    expect(codes.filter((code) => code === 'LOCK_QUOTA')).toHaveLength(1);
  });
});
