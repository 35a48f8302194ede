import { setImmediate } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { RedisBackend } from '../../../lib/backends/redis/redis.backend.js';
import { createAcquireRequest } from '../../support/fixtures/sqlite-lock-file.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

/** F42: the server stops responding while the locker closes. */
describe('redis: close() with an unresponsive server', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);

  afterEach(() => fixture.stop());

  it('while subscribing: opens no further connection, which would keep the process alive', async () => {
    let finishSubscribe!: () => void;
    const subscribeFinished = new Promise<void>((resolve) => (finishSubscribe = resolve));
    const clients: Redis[] = [];
    class SlowSubscriber extends Redis {
      override async subscribe(...channels: unknown[]): Promise<unknown> {
        const count = await super.subscribe(...(channels as string[]));
        await subscribeFinished;
        return count;
      }
    }
    const createClient = (): Redis => {
      clients.push(new SlowSubscriber(fixture.server.url));
      return clients.at(-1)!;
    };
    await fixture.locker().acquire('order');
    const backend = new RedisBackend({
      ...{ source: { isCluster: false, create: createClient }, toLockName: (key) => `lock:${key}` },
      ...{ usesQueue: true, gapMs: 0, minReplicas: 0, onWarning: () => undefined },
    });
    const waiting = backend.acquire(createAcquireRequest({ key: 'order', mayWait: true }));
    // The holder is subscribed too.
    await pollUntil('the waiter has subscribed', async () => (await fixture.countSubscribers()) === 2);
    await Promise.all([expect(waiting).rejects.toMatchObject({ code: 'LOCK_BACKEND' }), backend.close()]);
    finishSubscribe();
    await setImmediate();
    for (const client of clients) client.disconnect();
    // One connection for commands, and one for notifications.
    expect(clients).toHaveLength(2);
  });
});
