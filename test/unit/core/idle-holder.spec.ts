import { jest } from '@jest/globals';
import { blackhole } from '../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../support/core/fixture.js';

describe('a Locker that only holds a lock', () => {
  let fixture: Fixture;
  beforeEach(async () => {
    fixture = new Fixture();
    await fixture.locker.acquire('k');
    await fixture.clock.advance(10_000);
  });

  it('sets fewer than five timers a second', async () => {
    const setTimer = jest.spyOn(fixture.clock, 'setTimer');
    await fixture.clock.advance(60_000);
    expect(fixture.backend.count('renew')).toBeGreaterThan(10);
    expect(setTimer.mock.calls.length).toBeLessThan(5 * 60);
  });

  it('keeps a block late in a request out of its timeout', async () => {
    fixture.backend.always.ping = blackhole;
    const ping = watch(fixture.locker.ping());
    await fixture.clock.advance(1_500);
    fixture.clock.block(2_500);
    await fixture.clock.advance(400);
    expect(ping.state).toBe('pending');
    await fixture.clock.advance(200);
    expect(ping.error).toMatchObject({ code: 'LOCK_BACKEND' });
  });

  it('stops looking for blocks after a request has timed out', async () => {
    fixture.backend.always.ping = blackhole;
    const ping = watch(fixture.locker.ping());
    await fixture.clock.advance(2_100);
    expect(ping.state).toBe('failed');
    const setTimer = jest.spyOn(fixture.clock, 'setTimer');
    await fixture.clock.advance(10_000);
    expect(setTimer.mock.calls.length).toBeLessThan(5 * 10);
  });
});
