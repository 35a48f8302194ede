import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter, once } from 'node:events';
import { jest } from '@jest/globals';
import {
  concat,
  defer,
  firstValueFrom,
  isObservable,
  lastValueFrom,
  NEVER,
  type Observable,
  of,
  retry,
  toArray,
} from 'rxjs';
import { currentLease, detached, Locked, Locker, LockService, memory } from 'nestjs-locked';
import { bindLocks, FakeLocks } from 'nestjs-locked/testing';
import { getProbe } from '../../../lib/core/locker-probe.js';
import { atEndOfTurn } from '../../../lib/nest/results/end-of-turn.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Gate } from '../../support/gate.js';
import { compareLeases, KEY, readTokens, Shop } from './kept-lease.fixture.js';

const warnings = captureWarnings();
let shop: Shop;

beforeEach(() => {
  shop = new Shop();
});
afterEach(async () => {
  expect(await shop.isFree()).toBe(true);
  await shop.locker.close();
});

const newLeaseWarning = (name: string): unknown =>
  expect.stringContaining(`The Observable of ${name} runs under a new lease on "${KEY}"`);

/** Returns a function that loses an update if two of its calls overlap. Each call takes 300 ms. */
function createCounter(): () => Promise<number> {
  let counter = 0;
  return async () => {
    const read = counter;
    await shop.sleep(300);
    return (counter = read + 1);
  };
}

const waitForEndOfTurn = () => new Promise<void>((resolve) => void atEndOfTurn(resolve));

type Method = ReturnType<Shop['define']>;

const CALLS: [string, (method: Method) => Promise<Observable<unknown>>][] = [
  ['an async method', ({ pay }) => pay()],
  ['a method without a declared return type', ({ payUndeclared }) => payUndeclared()],
  [
    'such a method whose result is tested with isObservable(), as in a microservice',
    ({ payUndeclared }) => {
      const result = payUndeclared();
      isObservable(result);
      return result;
    },
  ],
];

describe.each(CALLS)('the Observable in the Promise of %s', (_, call) => {
  const run = async (method: Method): Promise<unknown> => await lastValueFrom(await call(method));

  it('runs directly after its check, so five concurrent calls charge once', async () => {
    let charges = 0;
    const method = shop.define(async () => {
      if (await Promise.resolve(charges > 0)) throw new Error('Already paid.');
      // Imitates a payment provider.
      return defer(() => shop.sleep(300).then(() => ++charges));
    });
    const calls = Promise.allSettled([1, 2, 3, 4, 5].map(() => run(method)));
    await shop.clock.advance(2_000);
    expect((await calls).filter(({ status }) => status === 'rejected')).toHaveLength(4);
    expect(charges).toBe(1);
    expect(warnings).toEqual([]);
  });

  it.each([
    ['one key', {}, KEY],
    ['several keys', {}, [KEY, 'order:2']],
    ['a permit', { permits: 2 }, KEY],
  ])("continues under the method's lease on %s, for 500 concurrent calls", async (_name, options, keys) => {
    const method = shop.define(compareLeases, options, keys);
    const results = await Promise.all(Array.from({ length: 500 }, () => run(method)));
    expect(new Set(results)).toEqual(new Set([true]));
    expect(warnings).toEqual([]);
  });

  it("starts after subscribe() has returned, in the subscriber's async context", async () => {
    const tenant = new AsyncLocalStorage<string>();
    const method = shop.define(() => defer(() => of(tenant.getStore())));
    const observable = await tenant.run('caller', () => call(method));
    const events = new EventEmitter();
    tenant.run('subscriber', () => observable.subscribe((value) => events.emit('value', value)));
    expect(await once(events, 'value')).toEqual(['subscriber']);
    await shop.locks.using(KEY, () => undefined);
  });

  it('lets a nested call join the lease', async () => {
    const method = shop.define(() => {
      const tokens = readTokens();
      return defer(() => shop.locks.using(KEY, { wait: 0 }, () => readTokens() === tokens));
    });
    expect(await run(method)).toBe(true);
    expect(warnings).toEqual([]);
  });

  it('waits for a nested call that the method has left running, and keeps the lease meanwhile', async () => {
    const increment = createCounter();
    const method = shop.define(() => {
      void shop.locks.using(KEY, { reentrant: true }, increment);
      return concat(compareLeases(), defer(increment));
    });
    const values = lastValueFrom((await call(method)).pipe(toArray()));
    await shop.clock.advance(600);
    expect(await values).toEqual([true, 2]);
  });

  it('makes a call wait that a task of the method starts later', async () => {
    const increment = createCounter();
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
    const increment = createCounter();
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
    await waitForEndOfTurn();
    await shop.clock.advance(600);
    expect(await result).toBe(2);
  });

  it('leaves the key free for the next call with wait: 0 after firstValueFrom()', async () => {
    const method = shop.define(() => concat(of('paid'), NEVER), { wait: 0 });
    for (let round = 0; round < 3; round++) expect(await firstValueFrom(await call(method))).toBe('paid');
  });

  it('may take as long as maxHold, whatever the method has taken', async () => {
    const sleeping = (ms: number) => async () => {
      await shop.sleep(600);
      return defer(() => shop.sleep(ms).then(() => 'paid'));
    };
    const inTime = run(shop.define(sleeping(600), { maxHold: '1s' }));
    await shop.clock.advance(1_200);
    expect(await inTime).toBe('paid');
    const tooSlow = run(shop.define(sleeping(1_100), { maxHold: '1s' })).catch((error: unknown) => error);
    await shop.clock.advance(1_600);
    expect(await tooSlow).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
  });

  it('applies minHold once', async () => {
    expect(await run(shop.define(compareLeases, { minHold: '1s' }))).toBe(true);
    await shop.clock.advance(999);
    expect(await shop.isFree()).toBe(false);
    await shop.clock.advance(1);
  });

  it('releases the lock when the subscriber leaves', async () => {
    const gate = new Gate();
    const method = shop.define(() => defer(() => (void gate.pass(), NEVER)));
    const subscription = (await call(method)).subscribe();
    await gate.entered;
    await shop.clock.advance(1_000);
    expect(await shop.isFree()).toBe(false);
    subscription.unsubscribe();
    expect(await shop.locks.using(KEY, () => 'taken')).toBe('taken');
  });

  it('is replaced by the Observable of onBusy', async () => {
    const method = shop.define(compareLeases, { wait: 0, onBusy: () => of('busy') });
    const lease = await shop.locks.acquire(KEY);
    expect(await run(method)).toBe('busy');
    await lease.release();
  });

  describe('after the method has lost its lease', () => {
    const stallAnd = (next: () => Observable<unknown>) => () => {
      const observable = next();
      shop.clock.block(60_000);
      return observable;
    };

    it('does not start', async () => {
      const effect = jest.fn(() => of('paid'));
      await expect(run(shop.define(stallAnd(() => defer(effect))))).rejects.toMatchObject({ code: 'LOCK_LOST' });
      expect(effect).not.toHaveBeenCalled();
      await shop.clock.advance(0);
    });

    it("gets a new lease and a warning with onLost: 'return'", async () => {
      const method = shop.define(stallAnd(compareLeases), { onLost: 'return' });
      expect(await run(method)).toBe(false);
      expect(warnings).toEqual([newLeaseWarning(method.name)]);
    });
  });

  it('gets a new lease and a warning if the method has released its own', async () => {
    const method = shop.define(async () => {
      const observable = compareLeases();
      await currentLease().release();
      // A later call makes the async context forget the released lease.
      await shop.locks.using('other', () => undefined);
      return observable;
    });
    expect(await run(method)).toBe(false);
    expect(warnings).toEqual([newLeaseWarning(method.name)]);
  });
});

it('a nested call that an async method does not await is still warned about', async () => {
  const gate = new Gate();
  const { pay } = shop.define(() => {
    void shop.locks.using(KEY, () => gate.pass());
    return of('paid');
  });
  const result = lastValueFrom(await pay());
  await gate.entered;
  gate.open();
  expect(await result).toBe('paid');
  expect(warnings).toEqual([expect.stringContaining('its holder does not seem to wait for that call')]);
});

describe('a lease that is lost between the method and the subscription', () => {
  it('fails the subscription before it starts', async () => {
    const effect = jest.fn(() => of('paid'));
    const observable = await shop.define(() => defer(effect), { lease: '1s' }).pay();
    shop.clock.block(1_000);
    await expect(lastValueFrom(observable)).rejects.toMatchObject({ code: 'LOCK_LOST' });
    expect(effect).not.toHaveBeenCalled();
  });

  it("is not continued with onLost: 'return'", async () => {
    const observable = await shop.define(compareLeases, { lease: '1s', onLost: 'return' }).pay();
    shop.clock.block(1_000);
    expect(await lastValueFrom(observable)).toBe(false);
  });
});

describe('a loss that only the release reveals', () => {
  const evicting = () => shop.define(() => shop.evict().then(() => of('paid')));
  const lossLine: unknown = expect.stringContaining('(reason: taken)');

  it('fails a subscriber that waits for the end', async () => {
    await expect(lastValueFrom(await evicting().pay())).rejects.toMatchObject({ code: 'LOCK_LOST' });
  });

  it('fails a late subscriber before the Observable starts', async () => {
    const observable = await evicting().pay();
    await shop.isFree();
    await expect(firstValueFrom(observable)).rejects.toMatchObject({ code: 'LOCK_LOST' });
  });

  it('is logged after firstValueFrom()', async () => {
    expect(await firstValueFrom(await evicting().pay())).toBe('paid');
    await shop.clock.advance(0);
    expect(shop.log).toEqual([lossLine]);
  });

  it('is logged if the Observable is dropped', async () => {
    await evicting().pay();
    await shop.isFree();
    expect(shop.log).toEqual([lossLine]);
  });
});

describe('an Observable that the caller drops', () => {
  it('does not make the key busy for this process', async () => {
    const { pay } = shop.define(compareLeases, { wait: 0 });
    await pay();
    await pay();
    expect(await shop.locks.using([KEY, 'order:2'], { wait: 0 }, () => 'taken')).toBe('taken');
    await pay();
    expect(await shop.isFree()).toBe(true);
    expect(warnings).toEqual([]);
  });

  it('does not count towards the quota of held keys, even if the event loop never turns', async () => {
    class Events {
      @Locked('event:<id>')
      publish(id: number): Promise<Observable<number>> {
        return Promise.resolve(of(id));
      }
    }
    const locker = new Locker(shop.backend, { clock: shop.clock, heartbeat: false, quota: { held: 10 } });
    const events = bindLocks(new Events(), new LockService(new Map([['default', locker]])));
    for (let id = 0; id < 100; id++) await events.publish(id);
    expect(await locker.using(['a', 'b', 'c', 'd', 'e'], () => 'taken')).toBe('taken');
    await locker.close();
  });

  it.each([1, 2])('leaves the whole quota to concurrent calls after %i such calls', async (count) => {
    const limited = new Shop({ quota: { held: 2 } });
    for (let id = 0; id < count; id++) await limited.define(compareLeases, {}, `event:${id}`).pay();
    const calls = ['a', 'b'].map((key) => limited.locks.using(key, () => key));
    expect(await Promise.all(calls)).toEqual(['a', 'b']);
    await limited.locker.close();
  });

  it('does not hide a waiting call with wait: 0 from a shutdown', async () => {
    await shop.define(compareLeases).pay();
    let hasRun = false;
    const result = shop.locks.using(KEY, { wait: 0 }, async () => {
      await waitForEndOfTurn();
      hasRun = true;
    });
    await getProbe(shop.locker).calls.finishRunning(1_000);
    expect(hasRun).toBe(true);
    await result;
  });

  it.each([
    ['backend', () => new Locker(Object.assign(memory(), { name: 'other' }))],
    ['namespace', () => new Locker(memory(), { namespace: 'other' })],
  ])('does not delay a call with wait: 0 in another %s', async (_, createLocker) => {
    const other = createLocker();
    await shop.define(compareLeases).pay();
    expect(await other.using(KEY, { wait: 0 }, () => shop.locker.counts().held)).toBe(1);
    await other.close();
  });

  it('does not make the key busy for another Locker of this process', async () => {
    const other = new Locker(shop.backend, { clock: shop.clock, heartbeat: false });
    await shop.define(compareLeases).pay();
    expect(await other.using(KEY, { wait: 0 }, () => 'taken')).toBe('taken');
    await other.close();
  });

  it('does not lose its lease to a call with wait: 0 that comes before the subscriber', async () => {
    const gate = new Gate();
    const observable = await shop.define(() => defer(() => gate.pass())).pay();
    const isFree = shop.isFree();
    const ended = lastValueFrom(observable);
    expect(await isFree).toBe(false);
    gate.open();
    await ended;
    expect(warnings).toEqual([]);
  });

  it('releases the lock under fake timers that were installed before the import', async () => {
    jest.useFakeTimers();
    try {
      await jest.isolateModulesAsync(async () => {
        const fixture = await import('./kept-lease.fixture.js');
        const isolated = new fixture.Shop();
        await isolated.define(fixture.compareLeases).pay();
        expect(await isolated.locks.using(KEY, () => 'taken')).toBe('taken');
        await isolated.locker.close();
      });
    } finally {
      jest.useRealTimers();
    }
  });
});

describe('a method that has joined a lease', () => {
  it('keeps its turn for its Observable', async () => {
    const steps: string[] = [];
    const { pay } = shop.define(
      () => {
        steps.push('check');
        return defer(() => Promise.resolve(steps.push('effect')));
      },
      { reentrant: true },
    );
    await shop.locks.using(KEY, () => Promise.all([1, 2].map(async () => await lastValueFrom(await pay()))));
    expect(steps).toEqual(['check', 'effect', 'check', 'effect']);
    expect(warnings).toEqual([]);
  });

  it('passes its Observable through a locked caller', async () => {
    const inner = shop.define(compareLeases);
    for (const key of [KEY, 'order:0'])
      expect(await lastValueFrom(await shop.define(inner.pay, {}, key).pay())).toBe(true);
    expect(warnings).toEqual([]);
  });

  it('warns about a late subscriber inside the holder, because other nested calls can come between', async () => {
    const { pay, name } = shop.define(compareLeases);
    const isSameLease = await shop.locks.using(KEY, async () => {
      const observable = await pay();
      await shop.locks.using(KEY, { wait: 0 }, () => undefined);
      return await lastValueFrom(observable);
    });
    expect(isSameLease).toBe(true);
    expect(warnings).toEqual([newLeaseWarning(name)]);
  });

  it('does not pass that lease to a subscriber in detached()', async () => {
    const { pay, name } = shop.define(compareLeases);
    const { subscriber } = await shop.locks.using(KEY, async () => {
      const observable = await pay();
      return { subscriber: detached(() => lastValueFrom(observable)) };
    });
    expect(await subscriber).toBe(false);
    expect(warnings).toEqual([newLeaseWarning(name)]);
  });

  it('does not extend the maxHold of the holder', async () => {
    const { pay } = shop.define(() => shop.sleep(600).then(() => defer(() => shop.sleep(600))));
    const holder = shop.locks.using(KEY, { maxHold: '1s' }, async () => await lastValueFrom(await pay()));
    const outcome = holder.catch((error: unknown) => error);
    await shop.clock.advance(1_200);
    expect(await outcome).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
  });

  it('lets a holder that drops the Observable report a loss', async () => {
    const { pay } = shop.define(() => shop.evict().then(compareLeases));
    const holder = shop.locks.using(KEY, () => pay().then(() => 'dropped'));
    await expect(holder).rejects.toMatchObject({ code: 'LOCK_LOST', completed: true });
  });

  it.each(['returns', 'throws'])('lets a holder that drops the Observable and %s await its release', async (end) => {
    const { pay } = shop.define(compareLeases);
    const holder = shop.locks.using(KEY, async () => {
      await pay();
      if (end === 'throws') throw new Error('Failed.');
    });
    await Promise.allSettled([holder]);
    expect(await shop.backend.inspect?.(KEY)).toEqual([]);
  });
});

describe('another subscriber than the first immediate one', () => {
  it('gets a new lease if it is late, and one warning per method', async () => {
    const { pay, name } = shop.define(compareLeases);
    for (let call = 0; call < 2; call++) {
      const observable = await pay();
      await shop.locks.using(KEY, () => undefined);
      expect(await lastValueFrom(observable)).toBe(false);
    }
    expect(warnings).toEqual([newLeaseWarning(name)]);
  });

  it('waits for the first one', async () => {
    const { pay, name } = shop.define(compareLeases);
    const observable = await pay();
    expect(await Promise.all([lastValueFrom(observable), lastValueFrom(observable)])).toEqual([true, false]);
    expect(warnings).toEqual([newLeaseWarning(name)]);
  });

  it('is warned about with an outer retry(), but not with one inside the method', async () => {
    const failOnce = (): Observable<unknown> => {
      const comparison = compareLeases();
      let attempts = 0;
      return defer(() => (++attempts === 1 ? Promise.reject(new Error('Try again.')) : comparison));
    };
    const inside = shop.define(() => failOnce().pipe(retry(1)));
    expect(await lastValueFrom((await inside.pay()).pipe(toArray()))).toEqual([true]);
    const outside = shop.define(failOnce);
    expect(await lastValueFrom((await outside.pay()).pipe(retry(1), toArray()))).toEqual([false]);
    expect(warnings).toEqual([newLeaseWarning(outside.name)]);
  });
});

describe('with FakeLocks', () => {
  class Orders {
    @Locked(KEY)
    pay(): Promise<Observable<string>> {
      return Promise.resolve(of('paid'));
    }

    @Locked(KEY, { transaction: true })
    payInTransaction(): Promise<Observable<string>> {
      return Promise.resolve(of('paid'));
    }
  }

  it('a method and its Observable count as one acquisition', async () => {
    const fake = new FakeLocks();
    expect(await lastValueFrom(await bindLocks(new Orders(), fake).pay())).toBe('paid');
    expect(fake.keys).toEqual([KEY]);
  });

  it('a method with a transaction must not resolve to an Observable', async () => {
    await expect(bindLocks(new Orders()).payInTransaction()).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  });
});
