import type { INestApplicationContext } from '@nestjs/common';
import { LockedStore } from 'nestjs-locked/nestjs-locks';
import { MarkLocks } from '../../../lib/nest/nestjs-locks/mark-locks.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';
import { boot } from '../../support/nest/application.js';
import { LocksModule } from '../../support/nestjs-locks/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const HOUR_MS = 3_600_000;

describe('LockedStore on Redis', () => {
  let fixture: RedisFixture;
  let app: INestApplicationContext;

  beforeAll(async () => void (fixture = await RedisFixture.start()), 120_000);
  afterAll(async () => {
    await app.close();
    await fixture.stop();
  });

  it('frees the key after an outage that began just after the write of acquire()', async () => {
    const proxy = await fixture.proxy();
    app = await boot({ imports: [LocksModule.forRoot()], providers: [LockedStore] }, { backend: proxy.url });
    const other = new MarkLocks(fixture.locker().marks!, '');
    void proxy.dropNextReply((request) => request.includes('mark\n\n=')).then(() => proxy.refuse());
    await expect(app.get(LockedStore).acquire('job', 'a', HOUR_MS)).rejects.toMatchObject({ outcome: 'unknown' });
    expect(await other.acquire('job', 'b', HOUR_MS)).toEqual({ acquired: false });
    await proxy.heal();
    await pollUntil('another owner gets the key', async () => (await other.acquire('job', 'b', HOUR_MS)).acquired);
  }, 60_000);
});
