import { LockBackendError, Locker, type UsingOptions } from '../../../lib/core/index.js';
import { blackhole, delayReply, type Fault, fails, never, pause } from '../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../support/core/fixture.js';
import { QueueingBackend } from '../../support/core/queueing-backend.js';

describe('the end of a wait while a request has no reply', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  const FALLBACKS = { onBusy: () => 'busy', onUnavailable: () => 'unavailable' };
  const start = (keys: string | string[], wait: UsingOptions['wait']) =>
    watch(fixture.locker.using(keys as string, { wait, ...FALLBACKS }, () => 'ran'));

  async function call(keys: string | string[], waitMs: number): Promise<unknown> {
    const seen = start(keys, waitMs);
    while (seen.state === 'pending') await fixture.clock.advance(10);
    return seen.value ?? seen.error;
  }

  function setRoundTrip(ms: number): void {
    fixture.backend.always.acquire = fixture.backend.always.release = delayReply(ms);
  }

  describe('on a healthy backend', () => {
    it.each([1, 20, 40])('is a timeout if a local holder releases %d ms before it', async (earlyMs) => {
      const holder = await fixture.locker.acquire('k');
      await fixture.clock.advance(10);
      fixture.backend.always.acquire = delayReply(100);
      const waiting = start('k', '1s');
      await fixture.clock.advance(1_000 - earlyMs);
      void holder.release();
      await fixture.clock.advance(1_000);
      expect(waiting.value).toBe('busy');
    });

    it.each(['a', 'b'])('is a timeout for two keys, of which %s is busy', async (key) => {
      await fixture.createLocker().acquire(key);
      setRoundTrip(100);
      expect(await call(['a', 'b'], 150)).toBe('busy');
    });

    it('is a timeout for call after call whose wait is shorter than a round trip', async () => {
      setRoundTrip(400);
      for (let id = 0; id < 20; id++) expect(await call(`order:${id}`, 30)).toBe('busy');
    });

    it('is a timeout if this process was blocked before it could read the reply', async () => {
      setRoundTrip(700);
      const waiting = start('k', 30);
      fixture.clock.block(600);
      await fixture.clock.advance(10);
      expect(waiting.value).toBe('busy');
    });

    it.each([30, 1_000])(
      'is a timeout with a wait of %d ms for a connection that serves older requests',
      async (wait) => {
        let connection = Promise.resolve();
        const inTurn: Fault = (apply, clock) => (connection = connection.then(() => pause(clock, 10))).then(apply);
        fixture.backend.always.acquire = inTurn;
        const calls = Array.from({ length: 150 }, (_, id) => start(`order:${id}`, wait));
        await fixture.clock.advance(2_000);
        expect(new Set(calls.map(({ value }) => value))).toEqual(new Set(['ran', 'busy']));
      },
    );

    it('lets calls run that wait for a connection for longer than the pool allows', async () => {
      const scheduled = { until: fixture.clock.mono() };
      // Imitates a pool that serves a request every 10 ms, and refuses those that have waited for 1.7 s.
      fixture.backend.always.acquire = async (apply, clock) => {
        const delayMs = Math.max(0, scheduled.until - clock.mono()) + 10;
        if (delayMs < 1_700) scheduled.until = clock.mono() + delayMs;
        await pause(clock, Math.min(delayMs, 1_700));
        if (delayMs < 1_700) return await apply();
        throw new LockBackendError('All connections stayed busy.', { outcome: 'not-applied', transient: true });
      };
      const calls = Array.from({ length: 500 }, (_, id) => start(`order:${id}`, '15s'));
      await fixture.clock.advance(15_000);
      expect(new Set(calls.map(({ value }) => value))).toEqual(new Set(['ran']));
    });
  });

  describe('on a silent backend', () => {
    beforeEach(() => (fixture.backend.always.acquire = blackhole));

    it.each([
      [440, 'busy'],
      [450, 'unavailable'],
    ])('with a wait of %d ms and 50 ms of grace, is %s', async (wait, expected) => {
      expect(await call('k', wait)).toBe(expected);
    });

    it.each([
      ['the same key', () => 'k'],
      ['new keys', (id: number) => `order:${id}`],
      ['several new keys', (id: number) => [`a:${id}`, `b:${id}`]],
    ])('is an outage for short waits on %s, from 500 ms until the backend answers', async (_, getKeys) => {
      const startedAt = fixture.clock.mono();
      for (let id = 0; id < 60; id++) {
        const result = await call(getKeys(id), 30);
        expect(result).toBe(fixture.clock.mono() - startedAt < 500 ? 'busy' : 'unavailable');
      }
      setRoundTrip(100);
      await fixture.clock.advance(3_000);
      await call('other', 1_000);
      expect(await call('another', 30)).toBe('busy');
    });

    it('is an outage for rare calls, although pings and marks are answered', async () => {
      expect(await call('a', 30)).toBe('busy');
      await fixture.clock.advance(60_000);
      await Promise.all([fixture.locker.ping(), fixture.locker.getClaim('c')]);
      expect(await call('b', 30)).toBe('unavailable');
    });
  });

  it('is an outage if the release of the previous holder gets no reply', async () => {
    const holder = await fixture.locker.acquire('k');
    fixture.backend.always.release = blackhole;
    const released = watch(holder.release());
    expect(await call('k', 1_000)).toBe('unavailable');
    expect(released.state).toBe('pending');
  });

  it('is an outage if a request has failed and its retry has no reply yet', async () => {
    const cause = new LockBackendError('Connection lost.', { outcome: 'unknown', transient: true });
    fixture.backend.next.acquire = [fails(cause), blackhole];
    const waiting = watch(fixture.locker.acquire('k', { wait: 200 }));
    await fixture.clock.advance(300);
    expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND', cause });
  });

  describe('after a release has failed and its retry has succeeded', () => {
    const reset = fails(new Error('Connection reset.'));

    it.each(['k', 'other'])('is a timeout for a later short wait on %s', async (key) => {
      fixture.backend.next.release = [reset];
      await fixture.locker.using('k', () => undefined);
      await fixture.clock.advance(5_000);
      setRoundTrip(100);
      expect(await call(key, 30)).toBe('busy');
    });

    it('is an outage for a caller whose own request remains unanswered', async () => {
      const own = await fixture.locker.acquire('k');
      fixture.backend.next.release = [reset];
      fixture.backend.always.acquire = never;
      const released = watch(own.release());
      expect(await call('k', 1_500)).toBe('unavailable');
      expect(released.error).toMatchObject({ code: 'LOCK_BACKEND' });
    });

    it("is a timeout for a caller that still waits for a permit in the backend's queue", async () => {
      const backend = new QueueingBackend(fixture.clock, fixture.real);
      const locker = new Locker(backend, { clock: fixture.clock });
      const own = await locker.acquire('k', { permits: 2 });
      await fixture.createLocker().acquire('k', { permits: 2 });
      // Imitates a queue in which other processes are ahead.
      backend.acquire = (request) => (request.onQueued?.(), never());
      const waiting = watch(locker.using('k', { permits: 2, lease: '20s', wait: '1m', ...FALLBACKS }, () => 'ran'));
      backend.next.release = [reset];
      await expect(own.release()).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
      await fixture.clock.advance(61_000);
      expect(waiting.value).toBe('busy');
    });
  });

  describe('with one silent key, as on a dead shard', () => {
    beforeEach(async () => {
      await fixture.createLocker().acquire('healthy');
      fixture.backend.always.acquire = (apply, clock, request) =>
        request.key === 'dead' ? never() : delayReply(100)(apply, clock, request);
    });

    it('stays an outage for that key and a timeout for the others', async () => {
      start('healthy', 30);
      await call('dead', 600);
      for (let round = 0; round < 40; round++) {
        const healthy = start('healthy', 100);
        expect(await call('dead', 100)).toBe('unavailable');
        await fixture.clock.advance(50);
        expect(healthy.value).toBe('busy');
      }
    });

    it('is a timeout for a caller that has seen its key busy, although nothing has been answered since', async () => {
      const healthy = start('healthy', '1s');
      await fixture.clock.advance(200);
      expect(await call('dead', 1_000)).toBe('unavailable');
      expect(healthy.value).toBe('busy');
    });
  });
});
