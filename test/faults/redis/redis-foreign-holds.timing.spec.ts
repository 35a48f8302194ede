import { Redis } from 'ioredis';
import { pollUntil } from '../../support/timing/poll-until.js';
import type { LockProcess } from '../../support/lock-clients/lock-process.js';
import { LockProcessPool } from '../../support/lock-clients/lock-process-pool.js';
import { monitorRedis } from '../../support/clients/monitor-redis.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { untilWaitersSubscribed } from '../../support/clients/until-waiters-subscribed.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { FOREIGN_CLIENTS } from './foreign-clients.js';

const WAIT_MS = 20_000;
/** The poll interval of the first waiter while another library holds the key. */
const HEAD_POLL_MS = { least: 50, most: 250 };
/** The poll interval of the other waiters: a third of the waiter TTL. */
const OTHERS_POLL_MS = 5_000 / 3;
const ROUND_TRIPS_MS = 50;

describe('locks held by other libraries', () => {
  let server: Server;
  let admin: Redis;
  let processes: LockProcessPool;

  beforeAll(async () => {
    server = await startServer('redis');
    processes = new LockProcessPool(server.url);
    admin = new Redis(server.url);
  }, 120_000);
  afterAll(async () => {
    await processes.stop();
    admin.disconnect();
    await server.stop();
  });
  beforeEach(() => admin.flushall());
  afterEach(() => processes.returnAll());

  const untilQueued = (count: number): Promise<void> =>
    pollUntil(`${count} waiters are queued`, async () => (await admin.zcard('nestjs-locked:queue{mutex:k}')) === count);

  describe.each(firstInQuickRun(FOREIGN_CLIENTS))('%j', (foreignClient) => {
    it('is polled quickly only by the first waiter, which gets the key soon after the release', async () => {
      const settings = [foreignClient, { client: 'nestjs-locked' }, { client: 'nestjs-locked' }] as const;
      const [theirs, ...ours] = (await processes.borrow(...settings)) as [LockProcess, LockProcess, LockProcess];
      await theirs.acquire('k', 0);
      const acquisitions = ours.map((client) => client.acquire('k', WAIT_MS));
      await untilQueued(2);
      await untilWaitersSubscribed(admin, 'mutex:k');

      const windowMs = 2_000;
      const { result: polls, delayMs } = await withSchedulerDelay(() => countPolls(server.url, windowMs));
      const [head = 0, others = 0] = [...polls.values()].sort((a, b) => b - a);
      expect(head).toBeGreaterThanOrEqual(Math.floor(windowMs / (HEAD_POLL_MS.most + ROUND_TRIPS_MS + delayMs)));
      expect(head).toBeLessThanOrEqual(Math.ceil((windowMs + delayMs) / HEAD_POLL_MS.least));
      expect(others).toBeLessThanOrEqual(Math.ceil((windowMs + delayMs) / OTHERS_POLL_MS));

      const handoff = await withSchedulerDelay(async () => {
        await theirs.release('k');
        const since = performance.now();
        await Promise.race(acquisitions);
        return performance.now() - since;
      });
      expect(handoff.result).toBeLessThan(HEAD_POLL_MS.most + ROUND_TRIPS_MS + 3 * handoff.delayMs);
    });
  });

  it('makes the next waiter poll when the first waiter leaves', async () => {
    const foreignClient = { client: 'redis-py', retryMs: 50, leaseMs: null } as const;
    const settings = [foreignClient, { client: 'nestjs-locked' }, { client: 'nestjs-locked' }] as const;
    const [theirs, first, second] = (await processes.borrow(...settings)) as [LockProcess, LockProcess, LockProcess];
    await theirs.acquire('k', 0);
    const shortWait = first.acquire('k', 3_000);
    await untilQueued(1);
    const longWait = second.acquire('k', WAIT_MS);
    await untilQueued(2);
    expect(await shortWait).toBe(false);
    await untilQueued(1);

    const { result: tookMs, delayMs } = await withSchedulerDelay(async () => {
      await theirs.release('k');
      const since = performance.now();
      expect(await longWait).toBe(true);
      return performance.now() - since;
    });
    expect(tookMs).toBeLessThan(HEAD_POLL_MS.most + ROUND_TRIPS_MS + 3 * delayMs);
  });
});

/** Counts the script calls of each connection during `ms`, except heartbeats. */
async function countPolls(url: string, ms: number): Promise<Map<string, number>> {
  const polls = new Map<string, number>();
  const stop = await monitorRedis(url, (command, args, source) => {
    const isHeartbeat = String(args).includes('nestjs-locked#heartbeat');
    if (/^evalsha$/i.test(command) && !isHeartbeat) polls.set(source, (polls.get(source) ?? 0) + 1);
  });
  await new Promise((resolve) => setTimeout(resolve, ms));
  stop();
  return polls;
}
