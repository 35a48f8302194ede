import { LockBackendError, type LockOptions } from '../../../lib/core/index.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { blackhole, delayReply, fails, type Fault, pause } from '../../support/core/faulty-backend.js';
import { Fixture, NO_LEAKS, watch } from '../../support/core/fixture.js';

const DRIVER_ERROR = new LockBackendError('The driver has timed out.', { outcome: 'unknown', transient: true });

/** Imitates a driver whose timer fires before it reads a reply that took 5 ms, if the process was blocked. */
const timesOutIfBlocked: Fault = async (apply, clock, call) => {
  const reply = await delayReply(5)(apply, clock, call);
  if (clock.mono() - call.at > 1_700) throw DRIVER_ERROR;
  return reply;
};

/** Imitates a request with a second round trip, which cannot start while the process is blocked. */
const twoRoundTrips: Fault = async (apply, clock, call) => {
  await pause(clock, 5);
  return await delayReply(5)(apply, clock, call);
};

const timesOut: Fault = async (_apply, clock) => {
  await pause(clock, 1_800);
  throw DRIVER_ERROR;
};

describe('a process whose event loop is blocked', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture({ heartbeat: false })));

  const start = (options: LockOptions = {}, keys: string | string[] = 'k') =>
    watch(fixture.locker.using(keys as string, options, () => 'ran'));

  async function block(ms: number, thenRunMs = 500): Promise<void> {
    await fixture.settle();
    fixture.clock.block(ms);
    await fixture.clock.advance(thenRunMs);
  }

  describe.each([
    ['the driver times out', timesOutIfBlocked],
    ['the request needs another round trip', twoRoundTrips],
  ])('on a healthy backend, if %s', (_, fault) => {
    beforeEach(() => {
      for (const operation of ['acquire', 'readMark', 'replaceMark', 'ping'] as const)
        fixture.backend.always[operation] = fault;
    });

    it.each<[string, LockOptions, string | string[], number]>([
      ['an exclusive lock', {}, 'k', 200],
      ['a shared lock', { mode: 'shared' }, 'k', 200],
      ['a semaphore', { permits: 2 }, 'k', 200],
      ['several keys', {}, ['a', 'b'], 3],
      ['a lock with `wait: 0`', { wait: 0 }, 'k', 1],
    ])('runs every call for %s', async (_name, options, keys, length) => {
      const calls = Array.from({ length }, () => start(options, keys));
      await block(2_500);
      expect(new Set(calls.map(({ value, error }) => value ?? error))).toEqual(new Set(['ran']));
      expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    });

    it('runs a call after several blocks in a row', async () => {
      const call = start();
      for (let count = 0; count < 3; count++) await block(2_500, 1);
      await fixture.clock.advance(500);
      expect(call).toEqual({ state: 'done', value: 'ran' });
    });

    it.each([0, 7])('completes a claim, once() and a ping that began %d ms before', async (ms) => {
      const { locker, clock } = fixture;
      const claim = locker.claim('document', { owner: 'editor', ttl: '1m' });
      const calls = watch(Promise.all([claim, locker.once('import', () => 'ran'), locker.ping()]));
      await clock.advance(ms);
      await block(2_500);
      expect(calls).toMatchObject({ state: 'done', value: [{ claimed: true }, 'ran', undefined] });
    });

    it('reports a wait that ended during the block as a timeout', async () => {
      const call = start({ wait: '1s' });
      await block(2_500);
      expect(call.error).toMatchObject({ code: 'LOCK_TIMEOUT' });
    });
  });

  it('replaces a grant whose lease has mostly passed during the block', async () => {
    fixture.backend.always.acquire = delayReply(5);
    const call = watch(fixture.locker.using('k', ({ remainingMs }) => remainingMs));
    await block(6_000);
    expect(call.value).toBeGreaterThan(8_000);
    expect(fixture.backend.count('acquire')).toBe(2);
  });

  it('keeps the rest of the retry period after a block between two attempts', async () => {
    fixture.backend.always.acquire = fails(DRIVER_ERROR);
    const call = start();
    await block(2_500, 1_500);
    delete fixture.backend.always.acquire;
    await fixture.clock.advance(100);
    expect(call.value).toBe('ran');
  });

  describe.each([
    ['ping', () => watch<unknown>(fixture.locker.ping())],
    ['acquire', () => start({ wait: 0 })],
  ] as const)('during an outage, without a wait', (operation, call) => {
    it(`sends one ${operation} if it begins in the turn of a block`, async () => {
      start();
      await fixture.clock.advance(10);
      const before = fixture.backend.count(operation);
      let requests = 0;
      // The limit keeps a loop that never yields from freezing the test.
      fixture.backend.always[operation] = () => {
        fixture.clock.block(1);
        return Promise.reject(++requests < 100 ? DRIVER_ERROR : new Error('too many requests'));
      };
      fixture.clock.block(600);
      const outcome = call();
      await fixture.clock.advance(0);
      expect([outcome.error, fixture.backend.count(operation) - before]).toEqual([DRIVER_ERROR, 1]);
    });

    it(`repeats ${operation} only twice if the process is blocked all the time`, async () => {
      fixture.backend.always[operation] = (_apply, clock) => pause(clock, 5).then(() => Promise.reject(DRIVER_ERROR));
      const outcome = call();
      for (let count = 0; count < 5; count++) await block(600, 0);
      expect([outcome.error, fixture.backend.count(operation)]).toEqual([DRIVER_ERROR, 3]);
    });
  });

  it('does not take the cache of refresh() for unreachable', async () => {
    const cache = new FakeCache(fixture.clock);
    await fixture.locker.refresh(cache, 'rates', { fresh: '1m' }, () => 'cached');
    cache.fault = () => pause(fixture.clock, 5).then(() => pause(fixture.clock, 5));
    const call = watch(fixture.locker.refresh(cache, 'rates', { fresh: '1m' }, () => 'loaded again'));
    await block(2_500);
    expect(call.value).toBe('cached');
  });

  describe.each([
    ['refuses connections', fails(DRIVER_ERROR), 2_100],
    ['is silent', blackhole, 2_000],
    ['makes the driver time out', timesOut, 3_700],
  ])('on a backend that %s', (_, fault, reportedWithinMs) => {
    beforeEach(() => (fixture.backend.always.acquire = fixture.backend.always.ping = fault));

    it.each([100, 400])('reports the outage in the usual time despite constant blocks of %d ms', async (blockMs) => {
      const call = start();
      // A timer that is due during a block fires after it, for the first attempt, its retry and the delay between them.
      while (fixture.clock.mono() < reportedWithinMs + 3 * blockMs) await block(blockMs, 10);
      expect(call.error).toMatchObject({ code: 'LOCK_BACKEND' });
    });

    it('reports the outage in the usual time after a long block', async () => {
      const call = start();
      await block(2_500, reportedWithinMs);
      expect(call.error).toMatchObject({ code: 'LOCK_BACKEND' });
    });

    it('ends calls that have no deadline, although every attempt is blocked', async () => {
      const calls = [start({ wait: 0 }), watch(fixture.locker.ping())];
      for (let count = 0; count < 10; count++) await block(1_000, 300);
      expect(calls).toMatchObject([{ error: { code: 'LOCK_BACKEND' } }, { error: { code: 'LOCK_BACKEND' } }]);
    });
  });
});
