import assert from 'node:assert';
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import { Readable } from 'node:stream';
import { ObjectId, UUID } from 'mongodb';
import { afterCommit, currentLease, detached, lockChannels } from 'nestjs-locked';
import { LockOpenTelemetryModule } from 'nestjs-locked/opentelemetry';
import { fencedTransaction } from 'nestjs-locked/typeorm';
import { Gate } from '../../../support/gate.js';
import { inSpan, recordSpans } from '../../../support/span-recorder.js';
import { subscribeTo } from '../../../support/subscribe-to.js';
import { toOutcome, useShop } from './shop.fixture.js';

const { start, stored, getDataSource } = useShop();
const spans = recordSpans();

describe('the calls of a run', () => {
  it('are those that wait, in order, and each gets its own results', async () => {
    const { shop, sellEach } = await start();
    expect(await sellEach('a bc d')).toEqual([['A'], ['B', 'C'], ['D']]);
    expect([shop.runs, await stored()]).toEqual([['abcd'], 'abcd']);
  });

  it('are never divided or overtaken, and one that is too large runs alone', async () => {
    const { shop, sellEach } = await start({ batch: 3 });
    await sellEach('a b cd e fghi j');
    expect(shop.runs).toEqual(['ab', 'cde', 'fghi', 'j']);
  });

  it('may have empty lists', async () => {
    const { shop, sellEach } = await start();
    expect([await sellEach(' a  b'), shop.runs]).toEqual([[[], ['A'], [], ['B']], ['ab']]);
  });

  it('share their instance, method and key', async () => {
    const { shop, other } = await start();
    await Promise.all([
      shop.sell(1, ['a']),
      other.sell(1, ['b']),
      shop.sellFor(1, 'x', ['c']),
      shop.sell(2, ['d']),
      shop.sell(1, ['e']),
    ]);
    expect([shop.runs.toSorted(), other.runs]).toEqual([['ae', 'c', 'd'], ['b']]);
  });

  const [HEX, UUID_TEXT] = ['0123456789abcdef01234567', '0d1f3c52-6b0e-4c56-9a3b-2f6f0c9d8e71'];
  it.each<[unknown, unknown, unknown]>([
    [1, 1, '1'],
    [1n, 1n, 1],
    [Number.NaN, Number.NaN, 'NaN'],
    [null, null, undefined],
    [true, true, 'true'],
    [new ObjectId(HEX), new ObjectId(HEX), HEX],
    [new UUID(UUID_TEXT), new UUID(UUID_TEXT).toBinary(), new UUID()],
  ])('have equal other arguments: %p matches %p, but not %p', async (first, equal, different) => {
    const { shop } = await start();
    await Promise.all([
      shop.sellFor(1, first, ['a']),
      shop.sellFor(1, different, ['b']),
      shop.sellFor(1, equal, ['c']),
    ]);
    expect(shop.runs).toEqual(['ac', 'b']);
  });

  it.each([[{}], [[]], [new Date(0)], [() => 1], [Symbol('x')]])('cannot have the argument %p', async (tenant) => {
    const { shop } = await start();
    await expect(shop.sellFor(1, tenant, ['a'])).rejects.toMatchObject({
      code: 'LOCK_USAGE',
      message: expect.stringContaining('Argument 2 of Service.sellFor is an object'),
    });
    expect(shop.runs).toEqual([]);
  });

  it('can have 10,000 objects in each item, and no more', async () => {
    const { shop } = await start();
    shop.during = (items) => items.map(() => 'sold');
    const createItem = (size: number) => ({ lines: Array.from({ length: size - 2 }, () => ({})) }) as never;
    await expect(shop.sell(1, [createItem(10_000), createItem(10_000)])).resolves.toEqual(['sold', 'sold']);
    await expect(shop.sell(1, [createItem(10_001)])).rejects.toMatchObject({
      code: 'LOCK_USAGE',
      message: expect.stringContaining('more than 10000 objects'),
    });
    expect(shop.runs).toHaveLength(1);
  });

  it('can have an array whose only index is a large ID', async () => {
    const { shop } = await start();
    shop.during = (items) => items.map(() => 'sold');
    const quantities = Object.assign([], { 4_000_000_000: 1 });
    // A check that reads every index fails here, before it exhausts the memory.
    Object.defineProperty(quantities, 0, { get: () => assert.fail('The check reads every index.') });
    const calls = [1, 2].map(() => shop.sell(1, [{ quantities } as never]));
    expect(await Promise.all(calls)).toEqual([['sold'], ['sold']]);
  });

  it.each<[string, () => object]>([
    ['a promise', () => Promise.resolve({})],
    ['an iterator', () => new Map([[1, 'a']]).values()],
    ['a stream', () => Readable.from(['a'])],
    ['a web stream', () => new ReadableStream()],
  ])('cannot have %s in an item', async (_, create) => {
    const { shop } = await start();
    await expect(shop.sell(1, [{ lines: create() } as never])).rejects.toMatchObject({
      code: 'LOCK_USAGE',
      message: expect.stringContaining('without a promise, an iterator or a stream'),
    });
    expect(shop.runs).toEqual([]);
  });

  it.each([['a'], [undefined], [new Set(['a'])]])('cannot have %p as their list', async (list) => {
    const { shop } = await start();
    await expect(shop.sell(1, list as never)).rejects.toThrow('its last argument must be an array');
  });

  it('give the method a frozen copy of their items', async () => {
    const { shop } = await start();
    const list = ['a'];
    shop.during = (items) => [String(Object.isFrozen(items))];
    const selling = shop.sell(1, list);
    list.push('b');
    expect([await selling, shop.runs, Object.isFrozen(list)]).toEqual([['true'], ['a'], false]);
  });

  it('do not include one that a quota or its wait has refused', async () => {
    const { shop, locks, sellEach } = await start(
      { wait: 50, onBusy: () => ['busy'] },
      { quota: { waitingPerKey: 2 } },
    );
    const refused = await locks.using('item:1', () => detached(() => sellEach('a b c')));
    expect(refused).toEqual([['busy'], ['busy'], 'LOCK_QUOTA']);
    expect([await shop.sell(1, ['d']), await stored()]).toEqual([['D'], 'd']);
  });

  it('get their results after COMMIT, the release and the callbacks, which may call the method', async () => {
    const { shop, locks } = await start();
    const seen: unknown[] = [];
    shop.during = (items) => {
      if (items.includes('z')) return;
      afterCommit(async () => {
        seen.push(await stored(), await locks.using('item:1', { wait: 0, reentrant: false }, () => 'free'));
        seen.push(await shop.sell(1, ['z']));
      });
    };
    await Promise.all(['a', 'b'].map((item) => shop.sell(1, [item]).then(() => seen.push('result'))));
    expect(seen).toEqual(['ab', 'free', ['Z'], 'result', 'result']);
  });

  it('do not wait for later callers if a callback calls the method', async () => {
    const { shop } = await start();
    let later: Promise<unknown> | undefined;
    const gate = new Gate();
    shop.during = (items) => {
      if (items.includes('b')) afterCommit(() => gate.pass());
      if (!items.includes('a')) return;
      afterCommit(async () => {
        const followUps = Promise.all([shop.sell(1, ['y']), shop.sell(1, ['z'])]);
        later = sellFromOutside();
        await followUps;
      });
    };
    const sellFromOutside = AsyncResource.bind(() => shop.sell(1, ['b']));
    const first = shop.sell(1, ['a']);
    await gate.entered;
    expect(shop.runs).toEqual(['a', 'yz', 'b']);
    expect(await first).toEqual(['A']);
    gate.open();
    expect(await later).toEqual(['B']);
  });
});

describe('the async context', () => {
  const tenant = new AsyncLocalStorage<string>();

  it.each(['a', 'a b'])("of the method and its callbacks is no caller's, for the calls %p", async (words) => {
    const { shop, sellEach } = await start();
    const seen: unknown[] = [];
    shop.during = () => {
      seen.push(tenant.getStore(), currentLease().key);
      afterCommit(() => seen.push(tenant.getStore()));
    };
    await tenant.run('first', () => sellEach(words));
    expect(seen).toEqual([undefined, 'item:1', undefined]);
  });

  it("of onBusy is its caller's", async () => {
    const { shop, locks } = await start({ wait: 1, onBusy: () => [String(tenant.getStore())] });
    const sell = () => tenant.run('first', () => shop.sell(1, ['a']));
    expect(await locks.using('item:1', () => detached(sell))).toEqual(['first']);
  });

  it.each(['item:1', 'other'])('stays that of a caller who holds %s, whose calls do not merge', async (key) => {
    const { shop, locks } = await start();
    shop.during = () => [tenant.getStore()];
    const sell = () => Promise.all([shop.sell(1, ['a']), shop.sellFor(1, {}, ['b']), shop.sell(1, ['c'])]);
    expect(await tenant.run('first', () => locks.using(key, sell))).toEqual([['first'], ['first'], ['first']]);
    expect(shop.runs).toEqual(['a', 'b', 'c']);
  });

  it('stays that of a task that a failed transaction has left running', async () => {
    const { shop, locks } = await start();
    const gate = new Gate();
    let late!: Promise<unknown>;
    const failing = locks.using('other', (lease) =>
      fencedTransaction(getDataSource(), lease, () => {
        late = gate.pass().then(() => Promise.all([shop.sell(1, ['a']), shop.sell(1, ['b'])]));
        throw new Error('declined');
      }),
    );
    await expect(failing).rejects.toThrow('declined');
    gate.open();
    expect([await late, shop.runs]).toEqual([
      [['A'], ['B']],
      ['a', 'b'],
    ]);
  });
});

describe('monitoring', () => {
  it('reports no refusal for a served call, and the size of the run in its span', async () => {
    const { shop } = await start({}, {}, [LockOpenTelemetryModule.forRoot({ metrics: false })]);
    const events: unknown[] = [];
    const stops = [
      subscribeTo(lockChannels.call, ({ outcome }) => events.push(outcome)),
      subscribeTo(lockChannels.refused, ({ code }) => events.push(code)),
    ];
    shop.during = () => inSpan('work');
    await Promise.all(['a', 'bc'].map((word) => inSpan(word, () => toOutcome(shop.sell(1, word.split(''))))));
    for (const stop of stops) stop();
    expect(events).toEqual(['granted', 'granted']);
    expect(spans.paths()).toEqual([
      'a',
      'a > lock hold item:<0>',
      'a > lock hold item:<0> > work',
      'a > lock wait item:<0>',
      'bc',
      'bc > lock wait item:<0>',
    ]);
    expect(spans.named('lock wait item:<0>').map(({ status }) => status.code)).toEqual([0, 0]);
    expect(spans.named('lock hold item:<0>')[0]?.attributes['lock.batch.size']).toBe(3);
  });
});
