import { setTimeout } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Locked, Locker, memory } from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';
import { captureWarnings } from '../../support/capture-warnings.js';

type Transaction = (work: () => Promise<string>) => Promise<string>;

/** Imitates `vi.fn()`, which hides an `await` because it also listens to the promise that it returns. */
const mockedTransaction: Transaction = (work) => {
  const result = work();
  result.catch(() => undefined);
  return result;
};

class Orders {
  @Locked('order')
  async hold<T>(work: () => T | Promise<T>): Promise<T> {
    return await work();
  }

  @Locked('order')
  async save(work?: () => Promise<unknown>): Promise<string> {
    await work?.();
    return 'saved';
  }

  @Locked('order', { reentrant: false })
  async audit(): Promise<string> {
    return 'audited';
  }
}

describe('a nested call with fake locks', () => {
  captureWarnings();
  afterEach(() => jest.useRealTimers());

  function pay(transaction: Transaction): Promise<string> {
    const orders = bindLocks(new Orders());
    return orders.hold(() => transaction(() => orders.save()));
  }

  /** Starts a call in a holder that ends after `work`, and returns the result of that call. */
  async function startInHolder(start: (orders: Orders) => Promise<string>, work: (orders: Orders) => Promise<unknown>) {
    const orders = bindLocks(new Orders());
    const [call] = await orders.hold(async () => {
      const started = start(orders).catch((error: unknown) => error);
      await work(orders);
      return [started];
    });
    return await call;
  }

  it("fails before a runner's timeout of 5 s if a mock hides the await, and names the mock", async () => {
    // Timers fire in order, however busy the machine is.
    const paying = pay(mockedTransaction).catch((error: unknown) => error);
    expect(await Promise.race([paying, setTimeout(4_900, 'timed out', { ref: false })])).toMatchObject({
      code: 'LOCK_USAGE',
      message: expect.stringMatching(/mock lies between the two calls.*transaction: vi\.fn/),
    });
  }, 30_000);

  it('joins behind a plain function, as the error advises', async () => {
    expect(await pay((work) => work())).toBe('saved');
  });

  it('still waits for a slow holder that does not await it, in fake time', async () => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
    const work = () => jest.advanceTimersByTimeAsync(10_000);
    expect(await startInHolder((orders) => orders.save(), work)).toBe('saved');
  });

  it('still waits with `reentrant: false`, behind a joined call, and with real locks', async () => {
    const work = () => setTimeout(3_500);
    const locker = new Locker(memory());
    const withRealLocks = locker.using('order', async () => {
      const started = locker.using('order', () => 'ran');
      await work();
      return [started];
    });

    const results = await Promise.all([
      startInHolder((orders) => orders.audit(), work),
      startInHolder(
        (orders) => orders.save(),
        (orders) => orders.save(work),
      ),
      withRealLocks.then(([started]) => started),
    ]);
    expect(results).toEqual(['audited', 'saved', 'ran']);
    await locker.close();
  }, 30_000);
});
