import { LockBackendError } from '../../../lib/core/index.js';
import { appliedButFails, fails, pause } from '../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../support/core/fixture.js';

const UNSENT = new LockBackendError('No connection.', { outcome: 'not-applied', transient: true });
const REPLY_LOST = new LockBackendError('Reset.', { outcome: 'unknown', transient: true });

describe.each([0, 500, 15_000])('a failed call with a `wait` of %i ms', (wait) => {
  it.each([
    ['abandons nothing if no request was sent', fails(UNSENT), 0],
    ['abandons its grant if only the first request was sent', appliedButFails(REPLY_LOST), 1],
  ])('%s', async (_name, first, abandonCount) => {
    const fixture = new Fixture();
    fixture.backend.next.acquire = [first];
    fixture.backend.always.acquire = fails(UNSENT);
    const call = watch(fixture.locker.acquire('a', { wait }));
    await fixture.settle();
    await fixture.clock.advance(3_000);
    expect(call.error).toMatchObject({ code: 'LOCK_BACKEND' });
    expect(fixture.backend.count('abandon')).toBe(abandonCount);
    expect(await fixture.probeToken('a')).toBeDefined();
  });
});

describe('a request that fails only after `operationTimeout`', () => {
  it.each([
    ['ends the retries of its abandonment if it was never sent', [], UNSENT, false],
    ['is still abandoned if it may have been sent', [], REPLY_LOST, true],
    ['is still abandoned if an earlier request was sent', [appliedButFails(REPLY_LOST)], UNSENT, true],
  ])('%s', async (_name, earlier, error, isRetried) => {
    const { backend, clock, locker } = new Fixture();
    backend.next.acquire = [...earlier, () => pause(clock, 3_000).then(() => Promise.reject(error))];
    backend.always.abandon = fails(UNSENT);
    watch(locker.acquire('a', { wait: 500 }));
    await clock.advance(3_200);
    const abandonCount = backend.count('abandon');
    expect(abandonCount).toBeGreaterThan(0);
    await clock.advance(5_000);
    expect(backend.count('abandon') > abandonCount).toBe(isRetried);
  });
});
