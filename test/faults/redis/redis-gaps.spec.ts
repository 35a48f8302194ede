import { Redis } from 'ioredis';
import { redis, type RedisLockOptions } from '../../../lib/backends/redis/index.js';
import { Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

describe('gaps that leave a key free for other libraries that poll', () => {
  let server: Server;
  let admin: Redis;
  let locks: Locker;

  beforeAll(async () => {
    server = await startServer('redis');
    admin = new Redis(server.url);
    await admin.config('SET', 'notify-keyspace-events', 'K$g');
  }, 120_000);
  afterAll(async () => {
    admin.disconnect();
    await server.stop();
  });
  beforeEach(() => admin.flushall());
  afterEach(() => locks.close());

  it.each<Partial<RedisLockOptions>>([{}, { compat: 'redlock' }])(
    'opens no gap for a key that has been idle: %j',
    async (mode) => {
      locks = new Locker(redis({ ...mode, url: server.url, foreignRetry: '10ms' }));
      for (let i = 0; i < 3; i++) expect(await locks.using('quiet', { wait: 0 }, () => i)).toBe(i);
    },
  );

  describe.each([
    { options: { foreignRetry: '100ms' }, gapMs: 100 },
    { options: { compat: 'redlock' as const }, gapMs: 300 },
  ])('$options', ({ options, gapMs }) => {
    beforeEach(() => {
      locks = new Locker(redis({ ...options, url: server.url }));
    });

    it('leaves a contended key free for the length of the gap, once per second', async () => {
      const { result: free, delayMs } = await withSchedulerDelay(() => measureFreePeriods(1_500));
      // Without a gap, the key is only free for one round trip at a time.
      expect(Math.max(...free)).toBeGreaterThanOrEqual(gapMs - delayMs);
    });

    it('leaves only the token floor behind', async () => {
      await measureFreePeriods(600);
      await pollUntil(
        'only the token floor is left',
        async () => (await admin.keys('*')).join() === 'nestjs-locked:floor{lock:wanted}',
      );
    });
  });

  it("with compat: 'redlock', every release deletes the key, even if local callers are waiting", async () => {
    locks = new Locker(redis({ url: server.url, compat: 'redlock' }));
    const changes = await recordChanges('lock:k', async () => {
      await Promise.all(Array.from({ length: 10 }, () => locks.using('k', () => Promise.resolve())));
    });
    // One grant per caller, so there was no local handover.
    expect(changes.map(({ event }) => event)).toEqual(Array.from({ length: 10 }, () => ['set', 'del']).flat());
  });

  /** Acquires the key in a loop for `ms`. Returns the length of each period in which the key was free, in ms. */
  async function measureFreePeriods(ms: number): Promise<number[]> {
    const changes = await recordChanges('lock:wanted', async () => {
      for (const end = performance.now() + ms; performance.now() < end;)
        await locks.using('wanted', () => Promise.resolve());
    });
    return changes.flatMap(({ event, at }, i) => (event === 'set' && i > 0 ? [at - changes[i - 1]!.at] : []));
  }

  /** Records when the Redis key is set and deleted while `work` runs. */
  async function recordChanges(name: string, work: () => Promise<void>): Promise<{ event: string; at: number }[]> {
    const listener = admin.duplicate();
    const changes: { event: string; at: number }[] = [];
    await listener.subscribe(`__keyspace@0__:${name}`);
    listener.on('message', (_channel: string, event: string) => {
      if (event === 'set' || event === 'del') changes.push({ event, at: performance.now() });
    });
    await work();
    // All earlier events arrive before the reply to this command.
    await listener.unsubscribe();
    listener.disconnect();
    return changes;
  }
});
