import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { LockBackendError, Locker } from '../../../lib/core/index.js';
import { blackhole, delayReply, delayRequest, fails } from '../../support/core/faulty-backend.js';
import { Fixture, LEASE, watch } from '../../support/core/fixture.js';

describe('operationTimeout, on a custom backend without its own timeouts', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture({ operationTimeout: '8s' })));

  it('lets every kind of request take longer than the default of 2 s', async () => {
    const slow = delayRequest(4_000);
    Object.assign(fixture.backend.always, { acquire: slow, release: slow, ping: slow, readMark: slow });
    const { locker } = fixture;
    const calls = [watch(locker.using('k', { wait: 0 }, () => 1)), watch(locker.ping()), watch(locker.jobStatus('j'))];
    await fixture.clock.advance(9_000);
    expect(calls.map(({ state }) => state)).toEqual(['done', 'done', 'done']);
    expect(fixture.backend.count('acquire')).toBe(1);
  });

  it.each([500, 8_000])('fails a request after %d ms, and names the option', async (operationTimeout) => {
    fixture = new Fixture({ operationTimeout });
    fixture.backend.always.acquire = blackhole;
    const call = watch(fixture.locker.acquire('k', { wait: '30s' }));
    await fixture.clock.advance(operationTimeout - 10);
    expect(call.state).toBe('pending');
    await fixture.clock.advance(20);
    expect(call.error).toMatchObject({
      code: 'LOCK_BACKEND',
      message: expect.stringMatching(new RegExp(`within ${String(operationTimeout)} ms.*operationTimeout`)),
    });
  });

  it('retries transient errors for that long', async () => {
    fixture.backend.always.acquire = fails(new LockBackendError('down', { outcome: 'not-applied', transient: true }));
    const call = watch(fixture.locker.acquire('k', { wait: '30s' }));
    await fixture.clock.advance(7_900);
    expect(call.state).toBe('pending');
    await fixture.clock.advance(200);
    expect(call.error).toMatchObject({ code: 'LOCK_BACKEND' });
  });

  it('does not extend `wait`', async () => {
    fixture.backend.always.acquire = blackhole;
    const call = watch(fixture.locker.acquire('k', { wait: '1s' }));
    await fixture.clock.advance(1_100);
    expect(call.error).toMatchObject({ code: 'LOCK_BACKEND' });
  });

  it('does not start work on a grant that has used up half of its lease', async () => {
    fixture.backend.always.acquire = delayReply(6_000);
    let hasRun = false;
    const call = watch(fixture.locker.using('k', { wait: 0 }, () => (hasRun = true)));
    await fixture.clock.advance(20_000);
    expect(call.error).toMatchObject({ message: expect.stringContaining('less than half of the lease') });
    expect(hasRun).toBe(false);
  });

  it('does not delay the retry of a renewal, or the loss of a lease', async () => {
    fixture = new Fixture({ operationTimeout: '1m' });
    fixture.backend.always.renew = blackhole;
    const lease = await fixture.locker.acquire('k');
    await fixture.clock.advance(LEASE.safe + 1);
    expect(lease.state).toBe('lost');
    expect(fixture.backend.count('renew')).toBeGreaterThan(1);
  });

  it('lets close() wait for a slow cleanup', async () => {
    fixture.backend.always.acquire = fails(new Error('lost'));
    let isAbandoned = false;
    fixture.backend.always.abandon = (apply, ...rest) =>
      delayRequest(4_000)(apply, ...rest).finally(() => (isAbandoned = true));
    await fixture.locker.acquire('k').catch(() => undefined);
    const closed = watch(fixture.locker.close().then(() => isAbandoned));
    await fixture.clock.advance(4_100);
    expect(closed.value).toBe(true);
  });

  it('gives the backend at least 2 s to close', async () => {
    fixture = new Fixture({ operationTimeout: 500 });
    fixture.backend.always.close = delayRequest(1_500);
    const closed = watch(fixture.locker.close());
    await fixture.clock.advance(1_600);
    expect(closed.state).toBe('done');
  });
});

describe('the operationTimeout option', () => {
  it('is passed to the backend only if it is set', async () => {
    const timeouts: number[] = [];
    const backend = Object.assign(new MemoryBackend(), { setOperationTimeout: (ms: number) => void timeouts.push(ms) });
    for (const options of [{ operationTimeout: '10s' }, {}]) await new Locker(backend, options).close();
    expect(timeouts).toEqual([10_000]);
  });

  it.each([10, '10', '6m', Infinity, 'soon'])('rejects %p', (operationTimeout) => {
    expect(() => new Fixture({ operationTimeout })).toThrow(/operationTimeout.*(must be|needs a unit)/);
  });
});
