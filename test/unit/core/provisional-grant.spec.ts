import type { AcquireRequest, Hold } from '../../../lib/core/contract/backend.js';
import { Locker } from '../../../lib/core/index.js';
import { delayReply, blackhole, fails, FaultyBackend } from '../../support/core/faulty-backend.js';
import { LEASE, Fixture, watch } from '../../support/core/fixture.js';

const PROVISIONAL_MS = 1_000;

/** A custom backend that grants a short lease first, regardless of the requested length. */
class ProvisionalBackend extends FaultyBackend {
  sendsRenewal = false;

  protected override wrap(hold: Hold, request: AcquireRequest): Hold {
    const wrapped = super.wrap(hold, request);
    const short = { ...wrapped, deadline: this.clock.mono() + PROVISIONAL_MS - 10, grantedMs: PROVISIONAL_MS };
    return this.sendsRenewal ? { ...short, renewal: wrapped.renew!(request.leaseMs) } : short;
  }
}

describe.each([
  ['grantedMs', false],
  ['grantedMs and renewal', true],
])('a provisional grant with Hold.%s', (_, sendsRenewal) => {
  let fixture: Fixture;
  let backend: ProvisionalBackend;
  let locker: Locker;
  beforeEach(() => {
    fixture = new Fixture();
    backend = Object.assign(new ProvisionalBackend(fixture.clock, fixture.real), { sendsRenewal });
    locker = new Locker(backend, { clock: fixture.clock });
  });

  test('reaches the caller only after its renewal, with the full lease', async () => {
    backend.next.renew = [delayReply(100)];
    const acquiring = watch(locker.acquire('k'));
    await fixture.clock.advance(99);
    expect(acquiring.state).toBe('pending');
    await fixture.clock.advance(1);
    expect(acquiring.value?.remainingMs).toBe(LEASE.safe - 100);
    expect(backend.count('renew')).toBe(1);
    await fixture.clock.advance(LEASE.ms * 0.4);
    expect([acquiring.value?.state, backend.count('renew')]).toEqual(['held', 2]);
  });

  test('survives work that blocks the event loop for longer than the provisional grant', async () => {
    await expect(locker.using('k', () => fixture.clock.block(5 * PROVISIONAL_MS))).resolves.toBeUndefined();
  });

  test('is confirmed once for all local handovers', async () => {
    await Promise.all([locker.using('k', () => 1), locker.using('k', () => 2)]);
    expect([backend.count('acquire'), backend.count('renew')]).toEqual([1, 1]);
  });

  test.each([
    ['fails', fails(new Error('connection lost'))],
    ['gets no reply', blackhole],
  ])('is renewed again if the first renewal %s', async (_what, fault) => {
    backend.next.renew = [async (...call) => await fault(...call)];
    const acquiring = watch(locker.acquire('k'));
    await fixture.clock.advance(2_000);
    expect([acquiring.value?.state, backend.count('renew')]).toEqual(['held', 2]);
  });

  test('starts no work and frees the key if it cannot be confirmed', async () => {
    backend.always.renew = blackhole;
    let hasStarted = false;
    const using = watch(locker.using('k', () => (hasStarted = true)));
    await fixture.clock.advance(4_000);
    expect(using.error).toMatchObject({ code: 'LOCK_BACKEND' });
    expect(hasStarted).toBe(false);
    expect(await fixture.probeToken('k')).toBeDefined();
  });

  test('is requested again if it has expired before the renewal', async () => {
    backend.next.renew = [() => Promise.resolve(false as never)];
    const acquiring = watch(locker.acquire('k'));
    await fixture.clock.advance(100);
    expect([acquiring.value?.state, backend.count('acquire')]).toEqual(['held', 2]);
  });

  test('is released if the caller gives up during the confirmation', async () => {
    backend.next.renew = [delayReply(100)];
    const caller = new AbortController();
    const acquiring = watch(locker.acquire('k', { signal: caller.signal }));
    await fixture.clock.advance(50);
    caller.abort();
    await fixture.clock.advance(50);
    expect(acquiring.error).toMatchObject({ code: 'LOCK_ABORTED' });
    expect(await fixture.probeToken('k')).toBeDefined();
  });
});
