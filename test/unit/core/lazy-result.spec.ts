import { getCaller, runAsCaller } from '../../../lib/core/async-context/current-caller.js';
import { detached, findCurrentLease, Locker } from '../../../lib/core/index.js';
import { memory } from '../../../lib/backends/memory/index.js';

/** Like a query of Mongoose, it starts in each of the three methods. */
class LazyQuery<T> {
  constructor(private readonly start: () => T) {}

  where(): this {
    return this;
  }

  then<R>(onResult: (result: T) => R): Promise<R> {
    return this.#run().then(onResult);
  }

  catch(onError: () => unknown): Promise<unknown> {
    return this.#run().catch(onError);
  }

  finally(onEnd: () => void): Promise<T> {
    return this.#run().finally(onEnd);
  }

  #run(): Promise<T> {
    return new Promise((resolve) => resolve(this.start()));
  }
}

describe('a lazy query that detached() returns', () => {
  it('is the same object, and starts without the lease', async () => {
    const locker = new Locker(memory({ singleProcess: true }));
    const query = new LazyQuery(() => findCurrentLease());

    await locker.using('key', async () => {
      expect(detached(() => query).where()).toBe(query);
      expect(await query).toBeUndefined();
    });
    await locker.close();
  });

  it.each(['then', 'catch', 'finally'] as const)(
    'starts outside the transaction in %s(), whose callback stays inside',
    (name) =>
      runAsCaller(async (caller) => {
        const callers: unknown[] = [];
        const record = (): void => void callers.push(getCaller());
        const query = new LazyQuery(() => (record(), name === 'catch' ? Promise.reject(new Error('failed')) : 1));

        await detached(() => query)[name](record);
        expect(callers).toHaveLength(2);
        expect(callers[0]).toBeUndefined();
        expect(callers[1]).toBe(caller);
      }),
  );

  it('belongs to another transaction that awaits it later', async () => {
    const query = new LazyQuery(getCaller);
    runAsCaller(() => void detached(() => query));
    await runAsCaller(async (caller) => expect(await query).toBe(caller));
  });
});

it('detached() leaves a native promise unchanged', () => {
  expect(Object.getOwnPropertyNames(detached(() => Promise.resolve()))).toEqual([]);
});
