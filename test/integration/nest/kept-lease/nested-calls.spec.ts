// Nested calls of a method that resolves to an Observable, and of that Observable.

import { concat, defer, lastValueFrom, type Observable, of, toArray } from 'rxjs';
import { currentLease, type Lease } from 'nestjs-locked';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { CALLS, compareLeases, KEY, KEY_SETS, type Method, readTokens, Shop, waitForEndOfIteration } from './shop.js';

const warnings = captureWarnings();

describe.each(KEY_SETS)('with %s', (_title, keys) => {
  let shop: Shop;
  beforeEach(() => {
    shop = new Shop({}, keys);
  });
  afterEach(() => shop.expectFreeAndClose());

  describe.each(CALLS)('the Observable in the Promise of %s', (_, call) => {
    const run = async (method: Method): Promise<unknown> => await lastValueFrom(await call(method));

    it('lets a nested call join the lease', async () => {
      const method = shop.define(() => {
        const tokens = readTokens();
        return defer(() => shop.locks.using([keys].flat(), { wait: 0 }, () => readTokens() === tokens));
      });
      expect(await run(method)).toBe(true);
      expect(warnings).toEqual([]);
    });

    it('waits for a nested call that the method has left running, and keeps the lease meanwhile', async () => {
      const increment = shop.createCounter();
      const method = shop.define(() => {
        void shop.locks.using(KEY, { reentrant: true }, increment);
        return concat(compareLeases(), defer(increment));
      });
      const values = lastValueFrom((await call(method)).pipe(toArray()));
      await shop.clock.advance(600);
      expect(await values).toEqual([true, 2]);
    });

    it('makes a call wait that a task of the method starts later', async () => {
      const increment = shop.createCounter();
      let later: Promise<number> | undefined;
      const method = shop.define(() => {
        later = shop.sleep(100).then(() => shop.locks.using(KEY, increment));
        return defer(increment);
      });
      const first = lastValueFrom(await call(method));
      await shop.clock.advance(600);
      expect([await first, await later]).toEqual([1, 2]);
      expect(warnings).toEqual([]);
    });

    it.each(['beside', 'inside'])('waits for a nested call %s one whose Observable is dropped', async (place) => {
      const increment = shop.createCounter();
      const startNested = (): void => void shop.locks.using(KEY, { reentrant: true }, increment);
      const dropped = shop.define(() => {
        if (place === 'inside') startNested();
        return of(0);
      });
      const method = shop.define(async () => {
        await dropped.pay();
        if (place === 'beside') startNested();
        return defer(increment);
      });
      const result = lastValueFrom(await call(method));
      await waitForEndOfIteration();
      await shop.clock.advance(600);
      expect(await result).toBe(2);
    });
  });

  it('runs a nested call that an async method does not await after the Observable', async () => {
    const increment = shop.createCounter();
    let nested: Promise<number> | undefined;
    const { pay } = shop.define(() => {
      nested = shop.locks.using(KEY, increment);
      return defer(increment);
    });
    const first = lastValueFrom(await pay());
    await shop.clock.advance(600);
    expect([await first, await nested]).toEqual([1, 2]);
  });
});

it('refuses a release that would wait for the subscriber of the Observable that calls it', async () => {
  const shop = new Shop();
  const shared = { mode: 'shared', reentrant: true } as const;
  let offer!: (observable: Observable<unknown>) => void;
  const offered = new Promise<Observable<unknown>>((resolve) => (offer = resolve));
  let middle!: Lease;
  let nested!: Promise<unknown>;
  const { pay } = shop.define(async () => {
    await new Promise<void>((onStarted) => {
      nested = shop.locks.using(KEY, shared, async () => {
        middle = currentLease();
        await shop.locks.using(KEY, shared, async () => {
          onStarted();
          await lastValueFrom(await offered);
        });
      });
    });
    return defer(() => middle.release());
  }, shared);

  offer(await pay());

  await expect(nested).rejects.toThrow('release() was called inside a reentrant call');
  await shop.expectFreeAndClose();
});
