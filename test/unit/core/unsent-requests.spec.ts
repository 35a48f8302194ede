import { LockBackendError } from '../../../lib/core/index.js';
import { appliedButFails, fails } from './support/faulty-backend.js';
import { Fixture, watch } from './support/fixture.js';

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
