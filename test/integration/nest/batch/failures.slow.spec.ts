import { setImmediate } from 'node:timers/promises';
import { afterCommit, currentLease, type Lease, LockLostError, LockTimeoutError, StaleTokenError } from 'nestjs-locked';
import { fencedTransaction, plainTransaction } from 'nestjs-locked/typeorm';
import type { HeldLease } from '../../../../lib/core/lease/held-lease.js';
import { getLocker } from '../../../../lib/nest/service/lock.service.js';
import { Gate } from '../../../support/gate.js';
import { toOutcome, useShop } from './shop.fixture.js';

const { start, stored, insert, query, getDataSource } = useShop();
const BAD = 'Error: bad item';

const lose = (lease: Lease): void => (lease as HeldLease).loseAndFreeKey('maxHold');

function failOn(bad: string, items: readonly string[]): void {
  if (items.some((item) => bad.includes(item))) throw new Error('bad item');
}

describe('a bad item', () => {
  it('fails only its own call, and each half merges only with itself', async () => {
    const { shop, sellEach } = await start({ batch: 8 });
    const committed: string[] = [];
    shop.during = (items) => {
      afterCommit(() => committed.push(items.join('')));
      failOn('c', items);
    };
    const outcomes = await sellEach('a b c d e f g h i j');
    expect(outcomes).toEqual([['A'], ['B'], BAD, ['D'], ['E'], ['F'], ['G'], ['H'], ['I'], ['J']]);
    expect(shop.runs).toEqual(['abcdefgh', 'abcd', 'ab', 'cd', 'c', 'd', 'efgh', 'ij']);
    expect([committed, await stored()]).toEqual([['ab', 'd', 'efgh', 'ij'], 'abdefghij']);
  });

  it.each([
    ['a deferred constraint refuses COMMIT', '23505', () => query('INSERT INTO sales (code) VALUES (1), (1)')],
    ['the method catches a database error', '25P02', () => query('SELECT 1 / 0').catch(() => undefined)],
  ])('fails only its own call if %s', async (_, code, fail) => {
    const { shop, sellEach } = await start();
    shop.during = async (items) => {
      if (items.includes('b')) await fail();
    };
    expect([await sellEach('a b c'), await stored()]).toEqual([[['A'], code, ['C']], 'ac']);
  });

  it('is not passed to onBusy if its error is a timeout', async () => {
    const { shop, sellEach } = await start({ onBusy: () => ['busy'] });
    shop.during = () => Promise.reject(new LockTimeoutError(1, {}));
    expect(await sellEach('a b')).toEqual(['LOCK_TIMEOUT', 'LOCK_TIMEOUT']);
  });
});

describe('a deadlock', () => {
  const deadlock = () => query("DO $$ BEGIN RAISE 'deadlock detected' USING ERRCODE = '40P01'; END $$");

  it('only halves the run if it is the first', async () => {
    const { shop, sellEach } = await start();
    shop.during = (items) => (items.length === 4 ? deadlock() : undefined);
    await sellEach('a b c d');
    expect([shop.runs, await stored()]).toEqual([['abcd', 'ab', 'cd'], 'abcd']);
  });

  it('repeats a single call of a deadlocked run, until its fourth', async () => {
    const { shop, sellEach } = await start();
    const isVictim = (run: string) => run === 'c' || (run === 'b' && shop.runs.at(-2) !== 'b');
    shop.during = (items) => (items.length > 1 || isVictim(items[0]!) ? deadlock() : undefined);
    expect(await sellEach('a b c d')).toEqual([['A'], ['B'], '40P01', ['D']]);
    expect([shop.runs, await stored()]).toEqual([['abcd', 'ab', 'a', 'b', 'b', 'cd', 'c', 'c', 'd'], 'abd']);
  });

  it('fails a call that has never shared a run', async () => {
    const { shop, sellEach } = await start();
    shop.during = deadlock;
    expect([await sellEach('a'), shop.runs]).toEqual([['40P01'], ['a']]);
  });
});

describe('a call that was taken along', () => {
  /** Starts two calls whose run outlasts their wait. A later waiter's timeout shows when that has passed. */
  async function outlastWait(bad: string) {
    const { shop, locks } = await start({ wait: '3s', onBusy: () => ['busy'] });
    const gate = new Gate();
    shop.during = (items) => gate.pass().then(() => failOn(bad, items));
    const calls = ['a', 'b'].map((item) => toOutcome(shop.sell(1, [item])));
    await gate.entered;
    await locks.using('item:1', { wait: '3.1s', onBusy: 'skip' }, () => undefined);
    gate.open();
    return [await Promise.all(calls), shop.runs, await stored()];
  }

  it('is not refused during the run', async () => {
    expect(await outlastWait('')).toEqual([[['A'], ['B']], ['ab'], 'ab']);
  });

  it('gets no new wait after a rollback', async () => {
    expect(await outlastWait('b')).toEqual([[['A'], ['busy']], ['ab', 'a'], 'a']);
  });

  it('is not granted the key of a holder that has lost it, and gets its error', async () => {
    const { shop, sellEach } = await start();
    shop.during = () => lose(currentLease());
    expect([await sellEach('a b'), shop.runs, await stored()]).toEqual([['LOCK_LOST', 'LOCK_LOST'], ['ab'], '']);
  });

  it("does not get another call's error if the lease is lost too", async () => {
    const { shop, sellEach } = await start();
    shop.during = (items) => {
      lose(currentLease());
      failOn('b', items);
    };
    expect([await sellEach('a b'), shop.runs]).toEqual([['LOCK_LOST', 'LOCK_LOST'], ['ab']]);
  });

  it('gets its result during a shutdown', async () => {
    const { app, shop, sellEach } = await start();
    const gate = new Gate();
    shop.during = () => gate.pass();
    const selling = sellEach('a b');
    await gate.entered;
    const closing = app.close();
    gate.open();
    await closing;
    expect([await selling, await stored()]).toEqual([[['A'], ['B']], 'ab']);
  });

  it('gets its turn after a rollback during a shutdown', async () => {
    const { app, shop, sellEach } = await start({}, { shutdown: { wait: '1m', drain: '1m' } });
    const gate = new Gate();
    shop.during = (items) => gate.pass().then(() => failOn('a', items));
    const selling = sellEach('a b c d');
    await gate.entered;
    const closing = app.close();
    // The hooks of the shutdown need no I/O until they wait for the calls.
    await setImmediate();
    gate.open();
    await closing;
    expect([await selling, await stored()]).toEqual([[BAD, ['B'], ['C'], ['D']], 'bcd']);
  });

  it('does not hold up a shutdown if the run hangs', async () => {
    const { app, shop, sellEach } = await start({}, { shutdown: { drain: 10 } });
    const gate = new Gate();
    shop.during = () => gate.pass();
    const selling = sellEach('a b');
    await gate.entered;
    await app.close();
    gate.open();
    expect([await selling, await stored()]).toEqual([['LOCK_LOST', 'LOCK_LOST'], '']);
  });

  it('is refused if it would wait again after the Locker has begun to close', async () => {
    const { shop, sellEach, locks } = await start();
    const gate = new Gate();
    shop.during = (items) => gate.pass().then(() => failOn('b', items));
    const selling = sellEach('a b');
    await gate.entered;
    const closing = getLocker(locks, 'default', 'the test')?.close();
    gate.open();
    expect([await selling, await closing, await stored()]).toEqual([[['A'], 'LOCK_SHUTDOWN'], undefined, 'a']);
  });
});

describe('nothing repeats', () => {
  it.each([[['A']], [['A', 'B', 'C']], ['AB'], [null]])('after the result %p for two items', async (result) => {
    const { shop } = await start();
    shop.during = () => result ?? { length: 2 };
    for (const outcome of await Promise.allSettled([shop.sell(1, ['a']), shop.sell(1, ['b'])]))
      expect(outcome).toMatchObject({ reason: { code: 'LOCK_USAGE', message: expect.stringContaining('per item') } });
    expect([shop.runs, await stored()]).toEqual([['ab'], '']);
  });

  it.each<[string, (order: object) => unknown]>([
    ['an item', (order) => order],
    ['an object in an item', (order) => ({ order })],
    ['an object in nested arrays', (order) => [{ orders: [order] }]],
    [
      'an object in a nested class instance',
      (order) => ({
        cart: new (class Cart {
          order = order;
        })(),
      }),
    ],
    ['an object under a symbol', (order) => ({ [Symbol('order')]: order })],
    ['a property of an array', (order) => Object.assign([], { order })],
    ['a property of a Map', (order) => Object.assign(new Map(), { order })],
    ['a property of a Set', (order) => Object.assign(new Set(), { order })],
    ['a property of a Date', (order) => Object.assign(new Date(0), { order })],
    ['an object in a Set', (order) => ({ orders: new Set([order]) })],
    ['an object in a Map', (order) => ({ orders: new Map([[1, order]]) })],
  ])('if the run has changed %s', async (_, toItem) => {
    const { shop } = await start();
    class Order {
      id: number | undefined;
    }
    const orders = [new Order(), new Order()];
    shop.during = () => {
      for (const order of orders) order.id = 1;
      throw new Error('bad item');
    };
    const calls = orders.map((order) => shop.sell(1, [toItem(order) as never]));
    for (const outcome of await Promise.allSettled(calls))
      expect(outcome).toMatchObject({
        reason: { message: expect.stringContaining('items of Service.sell have changed') },
      });
    expect([shop.runs.length, await stored()]).toEqual([1, '']);
  });

  it.each<[string, (item: { ids: Map<string, number>; due: Date; slots: unknown[] }) => unknown]>([
    ['the entries of a Map', ({ ids }) => ids.set('order', 1)],
    ['a Date', ({ due }) => due.setTime(1)],
    ['only the length of an array', ({ slots }) => (slots.length = 1)],
  ])('if the run has changed %s in an item', async (_, change) => {
    const { shop } = await start();
    const item = { ids: new Map<string, number>(), due: new Date(0), slots: [] };
    shop.during = () => {
      change(item);
      throw new Error('bad item');
    };
    const outcomes = await Promise.all([1, 2].map(() => toOutcome(shop.sell(1, [item as never]))));
    expect([outcomes, shop.runs.length]).toEqual([['LOCK_USAGE', 'LOCK_USAGE'], 1]);
  });

  it('after a stale token', async () => {
    const { shop, sellEach } = await start();
    shop.during = () => Promise.reject(new StaleTokenError({}));
    const { code } = new StaleTokenError({});
    expect([await sellEach('a b'), shop.runs]).toEqual([[code, code], ['ab']]);
  });

  it('if the connection closes during COMMIT', async () => {
    await query(`CREATE FUNCTION hang_up() RETURNS trigger LANGUAGE plpgsql AS
      'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60); RETURN NULL; END'`);
    await query(`CREATE CONSTRAINT TRIGGER hang_up AFTER INSERT ON sales INITIALLY DEFERRED
      FOR EACH ROW WHEN (NEW.item = '!') EXECUTE FUNCTION hang_up()`);
    const { shop, sellEach } = await start();
    expect([await sellEach('a !'), shop.runs]).toEqual([['57P01', '57P01'], ['a!']]);
  });
});

describe('a lease that is lost after COMMIT', () => {
  async function sell(onLost: 'throw' | 'return') {
    const { shop } = await start({ onLost });
    const { subscribers } = getDataSource();
    shop.during = () => {
      const lease = currentLease();
      subscribers.push({ afterTransactionCommit: () => lose(lease) });
    };
    const outcomes = await Promise.allSettled([shop.sell(1, ['a']), shop.sell(1, ['b', 'c'])]);
    subscribers.pop();
    expect([shop.runs, await stored()]).toEqual([['abc'], 'abc']);
    return outcomes;
  }

  it('leaves each call its results', async () => {
    expect(await sell('return')).toMatchObject([{ value: ['A'] }, { value: ['B', 'C'] }]);
  });

  it("gives each call an error with only its own results, with `onLost: 'throw'`", async () => {
    const errors = (await sell('throw')).map((outcome) => (outcome as { reason: LockLostError }).reason);
    expect(errors).toEqual([expect.any(LockLostError), expect.any(LockLostError)]);
    expect(errors).toMatchObject([
      { completed: true, result: ['A'] },
      { completed: true, result: ['B', 'C'] },
    ]);
  });
});

describe.each([true, false])('with `joinRepositories: %s`, a task of a failed run', (joinRepositories) => {
  it.each(['write', 'call', 'run again', 'begin a transaction', 'begin a plain transaction'] as const)(
    'cannot %s',
    async (action) => {
      const allow = ['fencing-outside-write', 'fencing-write-after-rollback'] as const;
      const { shop, locks } = await start({}, { joinRepositories, strict: { allow } });
      const actions = {
        write: () => insert(['x']),
        call: () => shop.record(1, 'x'),
        'run again': () => shop.sell(1, ['x']),
        'begin a plain transaction': () => plainTransaction(getDataSource(), (manager) => insert(['x'], manager)),
        'begin a transaction': () =>
          locks.using('other', (lease) =>
            fencedTransaction(getDataSource(), lease, (manager) => manager.query("INSERT INTO sales VALUES ('x')")),
          ),
      };
      const gate = new Gate();
      const tasks: Promise<unknown>[] = [];
      shop.during = (items) => {
        if (!items.includes('b')) return;
        tasks.push(toOutcome(gate.pass().then<unknown>(actions[action])));
        failOn('b', items);
      };
      expect(await Promise.all(['a', 'b'].map((item) => toOutcome(shop.sell(1, [item]))))).toEqual([['A'], BAD]);
      gate.open();
      expect([await Promise.all(tasks), await stored()]).toEqual([['LOCK_USAGE', 'LOCK_USAGE'], 'a']);
    },
  );
});

it('refuses a write outside the transaction, even if `strict.allow` accepts it elsewhere', async () => {
  const { shop } = await start({}, { joinRepositories: false, strict: { allow: ['fencing-outside-write'] } });
  shop.during = () => insert(['x']);
  await expect(shop.sell(1, ['a'])).rejects.toThrow('With `batch`, this is always refused');
  expect(await stored()).toBe('');
});
