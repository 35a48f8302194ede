import { LockBusyError, LockTimeoutError } from '../../../lib/core/index.js';
import { fails } from '../../support/core/faulty-backend.js';
import { failure, Fixture, watch } from '../../support/core/fixture.js';

describe('onBusy', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = new Fixture();
    await fixture.createLocker().acquire('taken');
  });
  const mustNotRun = (): string => {
    throw new Error('ran without the lock');
  };

  test('throws by default', async () => {
    expect(await failure(fixture.locker.using('taken', { wait: 0 }, mustNotRun))).toBeInstanceOf(LockBusyError);
  });

  test("'skip' returns undefined without running the callback", async () => {
    expect(await fixture.locker.using('taken', { wait: 0, onBusy: 'skip' }, mustNotRun)).toBeUndefined();
    const waited = watch(fixture.locker.using('taken', { wait: 100, onBusy: 'skip' }, mustNotRun));
    await fixture.clock.advance(150);
    expect(waited).toEqual({ state: 'done', value: undefined });
  });

  test('awaits the result of a handler function, and rethrows its error unchanged', async () => {
    const busyErrors: unknown[] = [];
    const onBusy = async (error: unknown): Promise<string> => (busyErrors.push(error), 'later');
    expect(await fixture.locker.using('taken', { wait: 0, onBusy }, mustNotRun)).toBe('later');
    const waited = watch(fixture.locker.using('taken', { wait: 100, onBusy }, mustNotRun));
    await fixture.clock.advance(150);
    expect(waited.value).toBe('later');
    expect(busyErrors[0]).toBeInstanceOf(LockBusyError);
    expect(busyErrors[1]).toBeInstanceOf(LockTimeoutError);
    const handlerError = new Error('mine');
    const throwing = (): never => {
      throw handlerError;
    };
    expect(await failure(fixture.locker.using('taken', { wait: 0, onBusy: throwing }, mustNotRun))).toBe(handlerError);
  });

  test('does not treat a backend error, an abort or an invalid key as busy', async () => {
    const onBusy = 'skip';
    fixture.backend.next.acquire = [fails(new Error('down'))];
    expect(await failure(fixture.locker.using('free', { onBusy }, mustNotRun))).toMatchObject({ code: 'LOCK_BACKEND' });
    const signal = AbortSignal.abort();
    expect(await failure(fixture.locker.using('free', { onBusy, signal }, mustNotRun))).toMatchObject({
      code: 'LOCK_ABORTED',
    });
    expect(await failure(fixture.locker.using('', { onBusy }, mustNotRun))).toMatchObject({ code: 'LOCK_KEY' });
    fixture.backend.next.acquire = [fails(new Error('down'))];
    expect(await failure(fixture.locker.tryAcquire('free'))).toMatchObject({ code: 'LOCK_BACKEND' });
  });

  test('does not handle a LockBusyError thrown inside the callback', async () => {
    const error = await failure(
      fixture.locker.using('mine', { onBusy: 'skip' }, () => fixture.locker.using('taken', { wait: 0 }, mustNotRun)),
    );
    expect(error).toBeInstanceOf(LockBusyError);
  });
});
