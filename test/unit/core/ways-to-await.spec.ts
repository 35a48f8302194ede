import { EventEmitter, once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate, setTimeout as delay } from 'node:timers/promises';
import { callbackify, promisify } from 'node:util';
import PQueue from 'p-queue';
import { concatMap, defer, firstValueFrom, from, lastValueFrom, of } from 'rxjs';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Fixture, gate, NO_LEAKS, watch } from '../../support/core/fixture.js';

type Call = () => Promise<unknown>;
type Way = (call: Call) => unknown;

let fixture: Fixture;
const never = (): Promise<never> => new Promise(() => undefined);

async function descend(levels: number, call: Call): Promise<unknown> {
  await Promise.resolve();
  return levels === 0 ? await call() : await descend(levels - 1, call);
}

async function* generate(call: Call): AsyncGenerator {
  yield await call();
}

/** What TypeScript makes of `await` for a target below ES2017. */
function awaitLikeEs2016(call: Call): Promise<unknown> {
  return new Promise((resolve, reject) => void call().then((value) => resolve(value), reject));
}

const VISIBLE: Record<string, Way> = {
  await: async (call) => {
    await call();
  },
  'return await': async (call) => await call(),
  'return from a plain function': (call) => call(),
  'return from an async function': async (call) => call(),
  'return from three async functions': async (call) => (async () => (async () => call())())(),
  'await after I/O': async (call) => {
    await setImmediate();
    await call();
  },
  'await in a finally block': async (call) => {
    try {
      await setImmediate();
    } finally {
      await call();
    }
  },
  'await below 300 async functions': (call) => descend(300, call),
  'then() after the call': (call) => call().then(() => 1),
  'then() before the call': (call) => setImmediate().then(call),
  'catch()': (call) => call().catch(() => 0),
  'finally()': (call) => call().finally(() => undefined),
  'a chain from reduce()': (call) => [1, 2].reduce<Promise<unknown>>((chain) => chain.then(call), Promise.resolve()),
  'Promise.resolve()': (call) => Promise.resolve(call()),
  'Promise.all()': (call) => Promise.all([call(), call()]),
  'Promise.all() of async functions': (call) => Promise.all([1, 2].map(async () => await call())),
  'Promise.allSettled()': (call) => Promise.allSettled([call(), call()]),
  'Promise.any()': (call) => Promise.any([call(), never()]),
  'Promise.race()': (call) => Promise.race([call(), never()]),
  'resolve(call())': (call) => new Promise((resolve) => resolve(call())),
  'then(resolve, reject)': (call) => new Promise((resolve, reject) => void call().then(resolve, reject)),
  'then(resolve) from a timer': (call) => new Promise((resolve) => setTimeout(() => void call().then(resolve))),
  'a thenable': (call) => ({ then: (resolve: () => void, reject: () => void) => call().then(resolve, reject) }),
  'for await': async (call) => {
    for await (const value of generate(call)) expect(value).toBeDefined();
  },
  'await after a query': async (call) => {
    const running = call();
    await delay(3);
    await running;
  },
  'await one by one': async (call) => {
    for (const running of [call(), call(), call()]) await running;
  },
  'await one by one, in reverse': async (call) => {
    for (const running of [call(), call(), call()].reverse()) await running;
  },
  'Promise.all() after a query': async (call) => {
    const running = [call(), call()];
    await delay(3);
    await Promise.all(running);
  },
  'a call on another key': (call) => fixture.locker.using('other', call),
  'a call that has joined': (call) => fixture.locker.using('k', call),
  'once() on another key': (call) => fixture.locker.once('other', call),
};

const HIDDEN: Record<string, Way> = {
  'lastValueFrom()': (call) => lastValueFrom(defer(call)),
  'firstValueFrom()': (call) => firstValueFrom(from(call())),
  'an rxjs operator': (call) => lastValueFrom(of(1).pipe(concatMap(call))),
  'p-queue': (call) => new PQueue({ concurrency: 1 }).add(call),
  'a callback': (call) => promisify(callbackify(call))(),
  'an event': (call) => {
    const emitter = new EventEmitter();
    void call().then(
      () => emitter.emit('done'),
      (error: unknown) => emitter.emit('error', error),
    );
    return once(emitter, 'done');
  },
  'a stream operator': (call) => Readable.from([1]).map(call).toArray(),
  'a stream pipeline': (call) =>
    pipeline(Readable.from(generate(call)), new PassThrough({ objectMode: true }).resume()),
  'an async executor': (call) =>
    new Promise((resolve, reject) => {
      const run = async (): Promise<void> => resolve(await call());
      run().catch(reject);
    }),
  'a target below ES2017': awaitLikeEs2016,
  'a spy that records the result': (call) => {
    const running = call();
    running.then(
      () => undefined,
      () => undefined,
    );
    return running;
  },
  'a promise with two consumers': (call) => {
    const running = call();
    return Promise.all([running, running.then(() => 1)]);
  },
  'a stream of a generator': (call) => Readable.from(generate(call)).toArray(),
  'a loop that polls': async (call) => {
    const outcome = watch(call());
    while (outcome.state === 'pending') await setImmediate();
    if (outcome.state === 'failed') throw outcome.error;
  },
};

const NOT_AWAITED: Record<string, Way> = {
  void: (call) => void call(),
  'a timer': (call) => void setTimeout(() => void call()),
  'a microtask': (call) => queueMicrotask(() => void call()),
  'forEach() with an async function': (call) => [1].forEach(() => void (async () => await call())()),
  'a call on another key': (call) => void fixture.locker.using('other', call),
  'a call on another key, in a recursion': (call) => {
    const nest = (level: number): Promise<unknown> =>
      level === 0 ? call() : fixture.locker.using(`other:${level}`, () => nest(level - 1));
    void nest(3);
  },
  'a race that is over': (call) => Promise.race([delay(2).then(call), Promise.resolve()]),
  'a branch of a Promise.all() that has failed': (call) =>
    Promise.all([delay(2).then(call), Promise.reject(new Error('failed'))]).catch(() => undefined),
  'a function with the same name as the library has': (call) => {
    const run = async (): Promise<unknown> => await call();
    void run();
  },
};

describe('a nested call', () => {
  const warnings = captureWarnings();
  beforeEach(() => (fixture = new Fixture()));
  afterEach(async () => expect(await fixture.countLeaks()).toEqual(NO_LEAKS));

  it.each(Object.entries(VISIBLE))('joins the lease through %s', async (_, way) => {
    const tokens = new Set<bigint>();
    const call = () => fixture.locker.using('k', ({ token }) => setImmediate(tokens.add(token)));
    const token = await fixture.locker.using('k', async (lease) => {
      await way(call);
      return lease.token;
    });
    expect([[...tokens], warnings]).toEqual([[token], []]);
  });

  describe.each(Object.entries(HIDDEN))('whose holder waits through %s', (name, way) => {
    it('says within a second why it waits, and then throws in spite of `onBusy`', async () => {
      const options = { label: name, wait: '2s', onBusy: 'skip' } as const;
      const holder = watch(fixture.locker.using('k', () => way(() => fixture.locker.using('k', options, () => 1))));
      await fixture.settle();
      await fixture.clock.advance(999);
      expect(warnings).toEqual([expect.stringMatching(/does not seem to await it\. If .* `reentrant: true`/)]);
      expect(holder.state).toBe('pending');

      await fixture.clock.advance(1_100);
      await fixture.settle();
      expect(holder.error).toMatchObject({ code: 'LOCK_USAGE', message: expect.stringContaining('`reentrant: true`') });
    });

    it('joins with `reentrant: true`', async () => {
      const tokens: bigint[] = [];
      const call = () => fixture.locker.using('k', { reentrant: true }, ({ token }) => tokens.push(token));
      await fixture.locker.using('k', async ({ token }) => {
        await way(call);
        expect(tokens).toEqual([token]);
      });
    });
  });

  describe.each([
    ['an exclusive lease', {}],
    ['the only permit', { permits: 1 }],
  ])('that the holder of %s does not await', (_, options) => {
    it.each(Object.entries(NOT_AWAITED))('runs after the release if it comes from %s', async (_, way) => {
      const events: string[] = [];
      const [started, ended] = [gate(), gate()];

      const call = (): Promise<unknown> => {
        started.open();
        return fixture.locker.using('k', options, () => events.push('call')).finally(ended.open);
      };

      await fixture.locker.using('k', options, async () => {
        await way(call);
        await started.opened;
        await fixture.settle();
        events.push('holder');
      });
      await ended.opened;
      expect(events).toEqual(['holder', 'call']);
    });
  });

  describe.each([[['k']], [['a', 'k']], [['k', 'z']]])('on the keys %j', (keys) => {
    it.each<[string, (calls: Promise<unknown>[]) => Promise<unknown>, () => unknown]>([
      ['Promise.all() has rejected', (calls) => Promise.all(calls), () => Promise.reject(new Error('failed'))],
      ['Promise.any() has resolved', (calls) => Promise.any(calls), () => undefined],
      ['Promise.race() has resolved', (calls) => Promise.race(calls), () => undefined],
    ])('runs after the release if its turn comes after %s', async (_, combine, first) => {
      const events: string[] = [];
      let calls: Promise<unknown>[] = [];

      await fixture.locker.using('k', async () => {
        const steps = [first, () => events.push('second'), () => events.push('third')];
        calls = steps.map((step) => fixture.locker.using(keys, step));
        await combine(calls).catch(() => undefined);
        await fixture.settle();
        events.push('holder');
      });
      await Promise.allSettled(calls);
      expect([events[0], events.length]).toEqual(['holder', 3]);
    });
  });

  it('names `reentrant: true` if a later nested call awaits it', async () => {
    const holder = watch(
      fixture.locker.using('k', async () => {
        const earlier = fixture.locker.using('k', { wait: '2s', onBusy: 'skip' }, () => 1);
        await fixture.locker.using('k', async () => await earlier);
      }),
    );
    await fixture.settle();
    await fixture.clock.advance(2_100);
    await fixture.settle();
    expect(holder.error).toMatchObject({ code: 'LOCK_USAGE', message: expect.stringContaining('`reentrant: true`') });
  });

  it.each(['before', 'after'])('that starts %s close() joins, or runs after the release', async (when) => {
    const events: string[] = [];
    const call = (name: string) => fixture.locker.using('k', () => events.push(name));
    const [started, closing] = [gate(), gate()];

    const holder = fixture.locker.using('k', async () => {
      started.open();
      if (when === 'after') await closing.opened;
      void call('unawaited');
      const awaitedLater = call('awaited');
      await closing.opened;
      await fixture.settle();
      await awaitedLater;
      events.push('holder');
    });
    await started.opened;
    await setImmediate();
    const closed = fixture.locker.close();
    closing.open();

    await Promise.all([holder, closed]);
    expect(events).toEqual(['awaited', 'holder', 'unawaited']);
  });
});
