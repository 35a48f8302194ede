import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { every, type Lease, lockChannels, type Locker } from '../../../lib/core/index.js';
import { runAsSeparateCaller } from '../../../lib/core/lease/lease-scope.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { failure, Fixture, gate, NO_LEAKS, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

const warnings = captureWarnings();
const TIMES = { fresh: '5m', stale: '1h' } as const;
let fixture: Fixture;
let locker: Locker;

beforeEach(() => ({ locker } = fixture = new Fixture()));
afterEach(() => jest.restoreAllMocks());

const readToken = (): Promise<bigint> => locker.using('k', ({ token }) => token);

/** Runs `body` as the holder of the key, and checks that it returns the holder's token. */
async function expectJoin(body: () => unknown): Promise<void> {
  await locker.using('k', async ({ token }) => expect(await body()).toBe(token));
}

/** Runs `body` as the holder of the key, and checks that the call that it starts gets a later token. */
async function expectWait(body: (call: () => Promise<bigint>) => unknown): Promise<void> {
  let running: Promise<bigint> | undefined;
  const token = await locker.using('k', async (lease) => {
    await body(() => (running = readToken()));
    await fixture.settle();
    return lease.token;
  });
  expect(await running).toBeGreaterThan(token);
}

describe('the proof that a holder awaits a call', () => {
  it('does not count another holder that awaits the call', async () => {
    const handedOver = gate();
    let call: Promise<unknown> | undefined;
    const other = locker.using('other', () => handedOver.opened.then(() => call));
    await expectWait((start) => {
      call = start().then((token) => token);
      handedOver.open();
    });
    await other;
  });

  it('does not count the outer holder while a call that has joined does not await', async () => {
    const events: string[] = [];
    await locker.using('k', async () => {
      const { call } = await locker.using('k', async () => {
        const call = locker.using('k', () => events.push('call'));
        await fixture.settle();
        events.push('joined holder');
        return { call };
      });
      await call;
    });
    expect(events).toEqual(['joined holder', 'call']);
  });

  it.each([0, 1, Infinity])(
    'works with the stack trace limit %d and a foreign format, and keeps both',
    async (limit) => {
      const { prepareStackTrace, stackTraceLimit } = Error;
      const foreign = { stackTraceLimit: limit, prepareStackTrace: () => 'a foreign format' };
      Object.assign(Error, foreign);

      try {
        await expectJoin(readToken);
        await expectWait((call) => void call());
        expect({ ...Error }).toMatchObject({ stackTraceLimit: limit });
        expect(new Error().stack).toBe('a foreign format');
      } finally {
        Object.assign(Error, { prepareStackTrace, stackTraceLimit });
      }
    },
  );

  it('fails without a trace, so that the call waits', async () => {
    jest.spyOn(Error, 'captureStackTrace').mockImplementation(() => undefined);
    const error = await locker.using('k', () => failure(locker.using('k', { wait: 0, onBusy: 'skip' }, () => 1)));
    expect(error).toMatchObject({ code: 'LOCK_USAGE', message: expect.stringContaining('`reentrant: true`') });
  });

  it('takes one trace for each level of a recursion', async () => {
    const descend = (level: number): Promise<bigint> =>
      locker.using('k', async ({ token }) => (level === 0 ? token : await descend(level - 1)));
    const traces = jest.spyOn(Error, 'captureStackTrace');
    await expectJoin(() => descend(1_999));
    expect(traces).toHaveBeenCalledTimes(2_000);
  });

  it('is not needed by a reader under a reader', async () => {
    const read = <T>(work: (lease: Lease) => T) => locker.using('k', { mode: 'shared' }, work);
    const traces = jest.spyOn(Error, 'captureStackTrace');
    await read(async ({ token }) => expect(await read((lease) => lease.token)).toBe(token));
    expect(traces).not.toHaveBeenCalled();
  });

  it.each<[string, (work: (lease: Lease) => Promise<void>) => unknown]>([
    ['once()', (work) => locker.once('k', work)],
    ['a leader', (work) => locker.lead('k', work)],
    ['a job', (work) => locker.job('k', every(60_000)).ring(work)],
  ])('applies under %s', async (_, hold) => {
    const ended = gate();
    let outcome: unknown;
    void hold(async ({ token }) => {
      const unawaited = watch(readToken());
      const hasJoined = (await readToken()) === token;
      await fixture.settle();
      outcome = { hasJoined, unawaited: unawaited.state };
      ended.open();
    });
    await fixture.clock.advance(0);
    await ended.opened;
    expect(outcome).toEqual({ hasJoined: true, unawaited: 'pending' });
    await locker.close();
  });
});

describe('a call that its holder awaits later', () => {
  it('joins without a refusal, and with a few traces for each of many calls', async () => {
    const refusals: unknown[] = [];
    const unsubscribe = subscribeTo(lockChannels.refused, (event) => refusals.push(event));
    const traces = jest.spyOn(Error, 'captureStackTrace');
    await locker.using('k', async ({ token }) => {
      const calls = Array.from({ length: 400 }, readToken);
      for (const call of calls) expect(await call).toBe(token);
    });
    unsubscribe();
    expect(refusals).toEqual([]);
    expect(traces.mock.calls.length).toBeLessThan(4 * 400);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('joins in the next iteration of the event loop after the call before it', async () => {
    let iterations = 0;
    await locker.using('k', async () => {
      const calls = Array.from({ length: 40 }, () => locker.using('k', () => undefined));
      let isDone = false;
      const count = async (): Promise<void> => {
        for (; !isDone; iterations++) await setImmediate();
      };
      void count();
      for (const call of calls) await call;
      isDone = true;
    });
    expect(iterations).toBeLessThanOrEqual(2 * 40);
  });

  it('joins at the end of its wait, if no check has come before that', async () => {
    await expectJoin(async () => {
      const call = locker.using('k', { wait: 100 }, ({ token }) => token);
      await fixture.settle();
      void fixture.clock.advance(200);
      return await call;
    });
  });

  it('throws if the holder has lost its lease, instead of running under a new one', async () => {
    const work = jest.fn();
    const holder = watch(
      locker.using('k', { maxHold: '1s' }, async () => {
        const call = watch(locker.using('k', work));
        await fixture.clock.advance(20_000);
        await fixture.settle();
        throw call.error;
      }),
    );
    while (holder.state === 'pending') await setImmediate();
    expect(holder.error).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
    expect(work).not.toHaveBeenCalled();
  });
});

describe('a call that its holder does not await', () => {
  it('loses no update, and keeps the order of the calls', async () => {
    let balance = 0;
    const order: number[] = [];
    const calls: Promise<unknown>[] = [];
    const add = async (number: number): Promise<void> => {
      const read = balance;
      await fixture.settle();
      balance = read + 1;
      order.push(number);
    };
    await locker.using('k', async () => {
      for (const number of [1, 2, 3]) calls.push(locker.using('k', () => add(number)));
      await add(0);
    });
    await Promise.all(calls);
    expect([balance, order]).toEqual([4, [0, 1, 2, 3]]);
  });

  it('takes a permit of its own, if one is free', async () => {
    await locker.using('k', { permits: 2 }, async ({ token }) => {
      const call = watch(locker.using('k', { permits: 2 }, (lease) => lease.token));
      await fixture.settle();
      expect(call.value).toBeGreaterThan(token);
    });
  });

  it('waits for a reader instead of failing as an upgrade', async () => {
    const call = await locker.using('k', { mode: 'shared' }, () => Promise.resolve(watch(readToken())));
    await fixture.clock.advance(1_000);
    expect(call.state).toBe('done');
  });

  it('takes none of its other keys while it waits', async () => {
    const events: string[] = [];
    const { call } = await locker.using('k', async () => {
      const call = locker.using(['a', 'k'], () => events.push('call'));
      await fixture.settle();
      expect(await fixture.probeToken('a')).toBeDefined();
      events.push('holder');
      return { call };
    });
    await call;
    expect(events).toEqual(['holder', 'call']);
  });

  it('ends with its signal', async () => {
    const controller = new AbortController();
    await locker.using('k', async () => {
      const call = watch(locker.using('k', { signal: controller.signal }, () => 1));
      await fixture.settle();
      controller.abort();
      await fixture.settle();
      expect(call.error).toMatchObject({ code: 'LOCK_ABORTED' });
    });
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });
});

it('runs awaited calls with one key and with several in the order in which they were made', async () => {
  const order: string[] = [];
  const call = (keys: string[]) => locker.using(keys, () => order.push(keys.join()));
  await locker.using(['a', 'k'], () => Promise.all([call(['a', 'k']), locker.using('k', () => order.push('k'))]));
  expect(order).toEqual(['a,k', 'k']);
});

describe('a loader of refresh() that needs the key of its caller', () => {
  it('joins while a second request shares the load', async () => {
    const cache = new FakeCache(fixture.clock);
    const [loading, shared] = [gate(), gate()];
    const load = async (): Promise<string> => {
      loading.open();
      await shared.opened;
      return String(await readToken());
    };
    const second = loading.opened.then(() => locker.refresh(cache, 'rates', TIMES, load));
    void loading.opened.then(() => fixture.settle()).then(shared.open);

    const first = await locker.using('k', async ({ token }) => {
      expect(await locker.refresh(cache, 'rates', TIMES, load)).toBe(String(token));
      return String(token);
    });
    expect(await second).toBe(first);
  });

  it('joins if the cache fails, so that the load has no lock', async () => {
    const fail = () => Promise.reject(new Error('The cache is down.'));
    const cache = Object.assign(new FakeCache(fixture.clock), { get: fail, mget: fail });
    await expectJoin(() =>
      locker.refresh(cache, 'rates', { ...TIMES, signal: new AbortController().signal }, readToken),
    );
  });
});

describe('an event listener that its publisher waits for', () => {
  const listen = (options: object) => runAsSeparateCaller(() => locker.using('k', options, () => 'handled'));

  it('says why it waits, and times out instead of joining', async () => {
    const publisher = watch(locker.using('k', () => listen({ label: 'reply' })));
    await fixture.clock.advance(5_001);
    expect(warnings).toEqual([expect.stringMatching(/"reply" still waits .* reply event.* `reentrant: true`/)]);
    await fixture.clock.advance(11_000);
    expect(publisher.error).toMatchObject({
      code: 'LOCK_TIMEOUT',
      message: expect.stringContaining('`reentrant: true`'),
    });
  });

  it('joins with `reentrant: true`', async () => {
    expect(await locker.using('k', () => listen({ reentrant: true }))).toBe('handled');
  });
});
