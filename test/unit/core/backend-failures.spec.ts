import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { isBusy, LockBackendError, Locker, type ReleaseRequest } from '../../../lib/core/index.js';
import { blackhole, delayReply, fails, never, type Operation } from '../../support/core/faulty-backend.js';
import { LEASE, Fixture, watch } from '../../support/core/fixture.js';

describe('waiting while the backend fails', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  test('failed or missing wake-up notifications delay a waiter by at most about a third of the lease', async () => {
    for (const fault of [
      fails(new Error('no notifications')),
      () => Promise.reject(new Error('connection lost')),
      blackhole,
    ]) {
      fixture = new Fixture();
      fixture.backend.always.freed = fault;
      const theirs = await fixture.createLocker().acquire('k');
      const waiting = watch(fixture.locker.acquire('k'));
      await fixture.clock.advance(50);
      await theirs.release();
      await fixture.clock.advance((LEASE.ms / 3) * 1.25);
      expect(waiting.value?.state).toBe('held');
    }
  });

  test('reports a backend error, not a timeout, if the backend never replied during a short wait', async () => {
    fixture.backend.always.acquire = blackhole;
    const waiting = watch(fixture.locker.acquire('k', { wait: '1s' }));
    await fixture.clock.advance(1_100);
    expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    expect(waiting.error).toMatchObject({
      message: expect.stringContaining('did not respond before the `wait` timeout'),
    });
    await fixture.clock.advance(1_000);
    expect(fixture.backend.count('abandon')).toBe(1);
  });

  test('reports a timeout if the backend replied busy and only its last reply is late', async () => {
    await fixture.createLocker().acquire('k');
    fixture.backend.next.acquire = [undefined, blackhole];
    const waiting = watch(fixture.locker.acquire('k', { wait: '1s' }));
    await fixture.clock.advance(1_050);
    expect(waiting.error).toMatchObject({ code: 'LOCK_TIMEOUT' });
  });

  test('reports a timeout if a busy key has left too little time for a reply about the next key', async () => {
    const theirs = await fixture.createLocker().acquire('a');
    const waiting = watch(fixture.locker.using(['a', 'b'], { wait: '1s' }, () => undefined));
    await fixture.clock.advance(980);
    fixture.backend.next.acquire = [undefined, delayReply(200)];
    await theirs.release();
    await fixture.clock.advance(300);
    expect(waiting.error).toMatchObject({ code: 'LOCK_TIMEOUT', key: 'b' });
  });

  test('reports a timeout if a busy key has used up the default wait of a call with two keys', async () => {
    const theirs = await fixture.createLocker().acquire('a');
    const waiting = watch(fixture.locker.using(['a', 'b'], () => undefined));
    await fixture.clock.advance(14_900);
    fixture.backend.next.acquire = [undefined, delayReply(200)];
    await theirs.release();
    await fixture.clock.advance(300);
    expect(waiting.error).toMatchObject({ code: 'LOCK_TIMEOUT', key: 'b' });
  });

  test('reports a backend error if the next key had enough time for a reply', async () => {
    const theirs = await fixture.createLocker().acquire('a');
    const waiting = watch(fixture.locker.using(['a', 'b'], { wait: '4s' }, () => undefined));
    await fixture.clock.advance(3_000);
    fixture.backend.next.acquire = [undefined, blackhole];
    await theirs.release();
    await fixture.clock.advance(1_100);
    expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND', key: 'b' });
  });

  test.each(['a', 'b'])(
    'reports a backend error to a call with two keys if the key %s never gets a reply',
    async (key) => {
      fixture.backend.always.acquire = (apply, _, call) => (call.key === key ? never() : apply());
      const waiting = watch(fixture.locker.using(['a', 'b'], { wait: '1s' }, () => undefined));
      await fixture.clock.advance(1_200);
      expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND', key });
    },
  );

  test('reports a backend error to a caller that arrived after the last reply', async () => {
    await fixture.createLocker().acquire('k');
    fixture.backend.next.acquire = [undefined, blackhole];
    const first = watch(fixture.locker.acquire('k', { wait: '5s' }));
    // The first caller got a busy reply. Wait for the next attempt, which gets no reply.
    for (let ms = 0; ms < (LEASE.ms / 3) * 1.25 && fixture.backend.count('acquire') < 2; ms += 10)
      await fixture.clock.advance(10);
    const second = watch(fixture.locker.acquire('k', { wait: '500ms' }));
    await fixture.clock.advance(550);
    expect(fixture.backend.count('acquire')).toBe(2);
    expect(second.error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    expect(first.state).toBe('pending');
  });

  test('F21: the 2 s request timeout also applies to a memory backend that a test has made unresponsive', async () => {
    const backend = Object.assign(new MemoryBackend(fixture.clock), { acquire: never });
    const attempt = watch(new Locker(backend, { clock: fixture.clock }).tryAcquire('k'));
    await fixture.clock.advance(2_100);
    expect(attempt.error).toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
  });

  test('grants the key to the next caller even if release() does not return a promise', async () => {
    const backend = Object.assign(new MemoryBackend(fixture.clock), { hasTimeouts: true });
    const acquire = backend.acquire.bind(backend);
    backend.acquire = async (request) => {
      const hold = await acquire(request);
      if (isBusy(hold)) return hold;
      const release = hold.release.bind(hold);
      return Object.assign(hold, { release: (releaseRequest: ReleaseRequest) => void release(releaseRequest) });
    };
    const locker = new Locker(backend, { clock: fixture.clock });
    const work = (): Promise<unknown> => locker.using('k', { onLost: 'return', handOver: false }, () => 'done');
    expect(await Promise.all([work(), work()])).toEqual(['done', 'done']);
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  test.each<[Operation, (locker: Locker) => Promise<unknown>]>([
    ['acquire', (locker) => locker.tryAcquire('k')],
    ['release', async (locker) => await (await locker.acquire('k')).release()],
    ['ping', (locker) => locker.ping()],
    ['close', (locker) => locker.close()],
  ])(
    'F21: an error in %s names the operation and the backend, and says whether it timed out',
    async (operation, call) => {
      for (const [fault, message] of [
        [fails(new Error('down')), `The ${operation} request to the lock backend failed. `],
        [blackhole, `did not respond to the ${operation} request within 2000 ms. `],
      ] as const) {
        fixture.backend.next[operation] = [fault];
        const { locker } =
          operation === 'close' ? { locker: new Locker(fixture.backend, { clock: fixture.clock }) } : fixture;
        const done = watch(call(locker));
        await fixture.clock.advance(2_000);
        expect(done.error).toMatchObject({ backend: 'memory', message: expect.stringContaining(message) });
      }
    },
  );

  test('retries transient errors for two seconds, or until `wait` expires', async () => {
    const transientError = new LockBackendError('connection lost', { outcome: 'not-applied', transient: true });
    fixture.backend.next.acquire = [fails(transientError), fails(transientError)];
    const waiting = watch(fixture.locker.acquire('k', { wait: '1s' }));
    await fixture.clock.advance(200);
    expect(waiting.value?.state).toBe('held');
    await waiting.value!.release();

    fixture.backend.always.acquire = fails(transientError);
    const short = watch(fixture.locker.acquire('k', { wait: '500ms' }));
    await fixture.clock.advance(550);
    expect(short.error).toMatchObject({ code: 'LOCK_BACKEND' });
    const long = watch(fixture.locker.acquire('k', { wait: '10s' }));
    await fixture.clock.advance(2_200);
    expect(long.error).toMatchObject({ code: 'LOCK_BACKEND' });
    expect(fixture.backend.count('acquire')).toBeLessThan(80);
  });

  test('reports a backend error if a permanent error follows a busy reply', async () => {
    await fixture.createLocker().acquire('k');
    fixture.backend.next.acquire = [undefined, fails(new Error('boom'))];
    const waiting = watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(5_000);
    expect(waiting.error).toMatchObject({ code: 'LOCK_BACKEND', cause: { message: 'boom' } });
  });
});
