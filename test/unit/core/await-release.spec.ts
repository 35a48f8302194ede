import { lockChannels } from '../../../lib/core/index.js';
import { delayReply } from '../../support/core/faulty-backend.js';
import { failure, LEASE, NO_LEAKS, Fixture, watch } from '../../support/core/fixture.js';
import { subscribeTo } from '../../support/subscribe-to.js';

describe('awaitRelease: false', () => {
  let fixture: Fixture;
  beforeEach(() => (fixture = new Fixture()));

  test('returns the result before the backend replies to the release', async () => {
    fixture.backend.next.release = [delayReply(500)];
    const sold = watch(fixture.locker.using('k', { awaitRelease: false }, () => 'sold'));
    await fixture.clock.advance(1);
    expect(sold.value).toBe('sold');
    await fixture.clock.advance(1_000);
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });

  test('still throws if the lease is already known to be lost', async () => {
    const lost = fixture.locker.using('k', { awaitRelease: false }, () => {
      fixture.clock.block(LEASE.ms);
    });
    expect(await failure(lost)).toMatchObject({ code: 'LOCK_LOST' });
  });

  test('reports a loss that only the release detects as a background error', async () => {
    const errors: unknown[] = [];
    const stop = subscribeTo(lockChannels.trouble, ({ error }) => errors.push(error));
    fixture.backend.next.release = [async () => false as never];
    await fixture.locker.using('k', { awaitRelease: false }, () => undefined);
    await fixture.clock.advance(1);
    stop();
    expect(errors).toEqual([expect.objectContaining({ code: 'LOCK_LOST', reason: 'taken' })]);
  });
});
