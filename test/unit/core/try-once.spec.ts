import { Locker, type LockerOptions } from '../../../lib/core/index.js';
import { delayReply, FaultyBackend } from '../../support/core/faulty-backend.js';
import { Fixture, NO_LEAKS, watch } from '../../support/core/fixture.js';
import { QueueingBackend } from '../../support/core/queueing-backend.js';

const PERMIT = { permits: 2 } as const;
const SHARED = { mode: 'shared' } as const;

describe.each([
  ['blocks in its own queue', QueueingBackend],
  ['notifies its waiters', FaultyBackend],
])('a call with `wait: 0` answers promptly on a backend that %s', (_, Backend) => {
  let fixture: Fixture;
  let backend: FaultyBackend;
  let locker: Locker;

  function createLocker(options: LockerOptions = {}): void {
    locker = new Locker(backend, { clock: fixture.clock, ...options });
  }

  beforeEach(() => {
    fixture = new Fixture();
    backend = new Backend(fixture.clock, fixture.real);
    createLocker();
  });

  /** Another process holds one permit, and a local handover has served the last waiter for the other. */
  async function handOverLastPermit() {
    const remote = await fixture.locker.acquire('k', PERMIT);
    const short = await locker.acquire('k', PERMIT);
    const waiting = locker.acquire('k', PERMIT);
    await fixture.clock.advance(5);
    await short.release();
    const long = await waiting;
    expect(long.token).toBe(short.token + 1n);
    return { remote, long };
  }

  it.each([0, 100])('%i ms after a permit was handed over to the last waiter', async (delayMs) => {
    const { remote, long } = await handOverLastPermit();
    if (delayMs > 0) await fixture.clock.advance(delayMs);
    const attempt = watch(locker.tryAcquire('k', PERMIT));
    await fixture.clock.advance(1);
    expect(attempt).toEqual({ state: 'done', value: undefined });

    await remote.release();
    const lease = await locker.tryAcquire('k', PERMIT);
    expect(lease?.state).toBe('held');
    await Promise.all([long.release(), lease?.release()]);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  it('because the request for a waiter ends when a handover has served it', async () => {
    const { remote } = await handOverLastPermit();
    await fixture.clock.advance(1);
    const requests = backend.count('acquire');
    await remote.release();
    await fixture.clock.advance(10_000);
    expect(backend.count('acquire')).toBe(requests);
  });

  it('if the waiter ahead of it gets a handover while its request is in flight', async () => {
    await fixture.locker.acquire('k', PERMIT);
    const short = await locker.acquire('k', PERMIT);
    backend.next.acquire = [delayReply(10)];
    const long = watch(locker.acquire('k', PERMIT));
    await fixture.clock.advance(1);
    const attempt = watch(locker.tryAcquire('k', PERMIT));
    await short.release();
    await fixture.clock.advance(20);
    expect([long.state, attempt]).toEqual(['done', { state: 'done', value: undefined }]);
  });

  it.each([SHARED, PERMIT])('if the waiter ahead of it aborts while its request is in flight: %j', async (options) => {
    await fixture.locker.acquire('k');
    const controller = new AbortController();
    backend.next.acquire = [delayReply(10)];
    const aborted = watch(locker.acquire('k', { ...options, signal: controller.signal }));
    await fixture.clock.advance(1);
    const attempt = watch(locker.tryAcquire('k', options));
    controller.abort();
    await fixture.clock.advance(20);
    expect([aborted.state, attempt]).toEqual(['failed', { state: 'done', value: undefined }]);
  });

  it.each<[string, LockerOptions]>([
    ['a round trip takes longer than `handOver.time`', {}],
    ['`handOver.time` is 0', { handOver: { time: 0 } }],
  ])('beside a local reader, if %s', async (_case, options) => {
    createLocker(options);
    await locker.acquire('k', SHARED);
    await fixture.clock.advance(100);
    backend.always.admits = delayReply(30);
    const attempt = watch(locker.tryAcquire('k', SHARED));
    await fixture.clock.advance(30);
    expect(attempt.value?.state).toBe('held');
    expect(backend.count('admits')).toBe(1);
  });

  it('without overtaking a writer that arrived during the check for an earlier reader', async () => {
    await locker.acquire('k', SHARED);
    await fixture.clock.advance(100);
    backend.always.admits = delayReply(50);
    const early = watch(locker.tryAcquire('k', SHARED));
    await fixture.clock.advance(10);
    watch(fixture.locker.acquire('k'));
    await fixture.clock.advance(30);
    const late = watch(locker.tryAcquire('k', SHARED));
    await fixture.clock.advance(70);
    expect([early.value?.state, late]).toEqual(['held', { state: 'done', value: undefined }]);
  });

  it('and gets a read lock that was busy for an earlier caller', async () => {
    const writer = await fixture.locker.acquire('k');
    const reading = locker.acquire('k', SHARED);
    await fixture.clock.advance(5);
    await writer.release();
    await reading;
    const leases = await Promise.all([locker.tryAcquire('k', SHARED), locker.tryAcquire('k', SHARED)]);
    expect(leases.map((lease) => lease?.state)).toEqual(['held', 'held']);
  });
});
