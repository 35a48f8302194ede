import { jest } from '@jest/globals';
import { RedisStage } from '../../../support/stages/redis.stage.js';

describe('redis: the right to subscribe', () => {
  let stage: RedisStage;

  beforeAll(async () => {
    stage = await RedisStage.start();
  }, 120_000);
  afterAll(() => stage.stop());

  it('comes later: from the next connection on grants are told again', async () => {
    const warnings = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const { username } = new URL(stage.server.url);
    await stage.admin.call('ACL', 'SETUSER', username, 'resetchannels');
    const lease = await stage.locker().acquire('order', { lease: 60_000 });
    const waiting = stage.locker().acquire('order', { lease: 60_000, wait: 60_000 });
    await stage.untilQueued('order', 1);
    await stage.admin.call('ACL', 'SETUSER', username, '&nestjs-locked:wake:*');
    await stage.admin.call('CLIENT', 'KILL', 'USER', username);
    await stage.untilHeard('order');
    await lease.release();
    await (await waiting).release();
    warnings.mockRestore();
  });
});
