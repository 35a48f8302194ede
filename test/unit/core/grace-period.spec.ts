import type { CallOptions } from '../../../lib/core/index.js';
import { runAsSeparateCaller } from '../../../lib/core/lease/lease-scope.js';
import { delayReply } from '../../support/core/faulty-backend.js';
import { Fixture, gate, NO_LEAKS, watch } from '../../support/core/fixture.js';

describe('the grace period after `wait`', () => {
  describe.each<[string, CallOptions]>([
    ['a lock', {}],
    ['a lock that is not handed over', { handOver: false }],
    ['a lock that is handed over', { handOver: { time: '1m' } }],
    ['a permit', { permits: 1, handOver: { time: '1m' } }],
  ])('for %s', (_, options) => {
    it.each([
      [1_000, 'done'],
      [1_010, 'failed'],
    ])('after a local release at %d ms, leaves a call with a wait of 1 s %s', async (releaseAt, state) => {
      const fixture = new Fixture();
      const holder = await fixture.locker.acquire('k', options);
      const [first, second] = (['1s', '2s'] as const).map((wait) =>
        watch(fixture.locker.using('k', { ...options, wait }, () => 'ran')),
      );
      await fixture.clock.advance(releaseAt);
      await holder.release();
      await fixture.settle();
      expect([first?.state, second?.state]).toEqual([state, 'done']);
      if (state === 'failed') expect(first?.error).toMatchObject({ code: 'LOCK_TIMEOUT', waitedMs: releaseAt });
      expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
    });
  });

  it('does not admit a reentrant call after a later end of the previous one', async () => {
    const { locker, clock } = new Fixture({ reentrant: true });
    await locker.using('k', async () => {
      const open = gate();
      const first = locker.using('k', () => open.opened);
      const second = watch(locker.using('k', { wait: '1s' }, () => 'ran'));
      await clock.advance(1_010);
      open.open();
      await first;
      await clock.advance(1);
      expect(second.error).toMatchObject({ code: 'LOCK_TIMEOUT' });
    });
  });

  it('does not admit an event handler either, whose publisher releases the key late', async () => {
    const { locker, clock } = new Fixture();
    const open = gate();
    let handler: ReturnType<typeof watch> | undefined;
    const publisher = locker.using('k', () => {
      handler = watch(runAsSeparateCaller(() => locker.using('k', { wait: '1s' }, () => 'ran')));
      return open.opened;
    });
    await clock.advance(1_020);
    open.open();
    await publisher;
    await clock.advance(1);
    expect(handler).toMatchObject({ state: 'failed', error: { code: 'LOCK_TIMEOUT' } });
  });

  it('admits a call whose grant was in flight', async () => {
    const fixture = new Fixture();
    fixture.backend.next.acquire = [delayReply(1_010)];
    const call = watch(fixture.locker.using('k', { wait: '1s' }, () => 'ran'));
    await fixture.clock.advance(1_100);
    expect(call.value).toBe('ran');
  });
});
