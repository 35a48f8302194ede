import { jest } from '@jest/globals';
import { RedisFixture } from '../../../support/fixtures/redis.fixture.js';

describe('redis: the privilege to subscribe', () => {
  let fixture: RedisFixture;

  beforeAll(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);
  afterAll(() => fixture.stop());

  it('restores wake-up notifications on the next connection if it is granted later', async () => {
    const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const { username } = new URL(fixture.server.url);
    await fixture.admin.call('ACL', 'SETUSER', username, 'resetchannels');
    const lease = await fixture.locker().acquire('order', { lease: 60_000 });
    const waiting = fixture.locker().acquire('order', { lease: 60_000, wait: 60_000 });
    await fixture.untilQueued('order', 1);
    await fixture.admin.call('ACL', 'SETUSER', username, '&nestjs-locked:wake:*');
    await fixture.admin.call('CLIENT', 'KILL', 'USER', username);
    await fixture.untilWaitersSubscribed('order');
    await lease.release();
    await (await waiting).release();
    warnings.mockRestore();
  });
});
