import { setTimeout as pause } from 'node:timers/promises';
import type { Locker } from '../../../lib/core/index.js';
import { monitorRedis } from '../../support/clients/monitor-redis.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const OPTIONS = { lease: 10_000, wait: 60_000 };
/** The measurement window. It is longer than two poll intervals. */
const WINDOW_MS = 5_000;
const SINGLE_TURNS = 5;
/** The commands that clients send, as opposed to those that scripts run. */
const CLIENT_COMMANDS = new Set(['evalsha', 'eval', 'ping', 'subscribe', 'client', 'hello', 'auth']);

/** The cost of an idle queue, and the order of grants in a busy one. */
describe('redis: idle and busy queues', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);

  afterEach(() => fixture.stop());

  it('sends at most one poll and one heartbeat per second and process, with 100 waiters in each of two processes', async () => {
    const lease = await fixture.locker().acquire('order', OPTIONS);
    const processes = [await fixture.contender(), await fixture.contender()];
    for (const process of processes) await process.startLocalWaiters('order', 100, OPTIONS);
    await fixture.untilQueued('order', processes.length);
    await fixture.untilWaitersSubscribed('order');
    // Claiming a heartbeat slot takes a few more commands.
    const countSlots = async () => (await fixture.admin.keys('*nestjs-locked#heartbeat.*')).length;
    await pollUntil('all processes send heartbeats', async () => (await countSlots()) === processes.length + 1);
    const counts = { heartbeats: 0, others: 0 };
    const startedAt = performance.now();
    const stop = await monitorRedis(fixture.server.adminUrl, (command, args) => {
      if (CLIENT_COMMANDS.has(command.toLowerCase()))
        counts[String(args).includes('nestjs-locked#heartbeat') ? 'heartbeats' : 'others']++;
    });
    await pause(WINDOW_MS);
    stop();
    // If this process stalls, the window is longer than planned.
    const windowMs = performance.now() - startedAt;
    // The holder also renews, about three times per lease.
    const renewals = Math.ceil((3.4 * windowMs) / OPTIONS.lease);
    expect(counts.others).toBeGreaterThan(0);
    expect(counts.others).toBeLessThanOrEqual((processes.length * windowMs) / 1_000 + renewals);
    // A heartbeat can fall on each end of the window, and a process with a slow first reply reads its slot once more.
    expect(counts.heartbeats).toBeLessThanOrEqual((processes.length + 1) * (windowMs / 1_000 + 2));
    await lease.release();
  });

  it('serves a single waiter after each hold of a process with 100 waiters', async () => {
    const [many, single] = [fixture.locker(), fixture.locker()];
    const turns: string[] = [];
    const options = { ...OPTIONS, handOver: { turns: 8, time: '1s' } } as const;
    const work = (locker: Locker, name: string): Promise<unknown> =>
      locker.using('order', options, async () => {
        turns.push(name);
        await pause(1);
      });
    const crowd = Promise.all(Array.from({ length: 100 }, () => work(many, 'many')));
    for (let turn = 0; turn < SINGLE_TURNS; turn++) await work(single, 'one');
    const last = turns.lastIndexOf('one');
    await crowd;
    // Processes are served round robin, so at most one hold (8 turns) passes between two turns of the single waiter.
    const others = last + 1 - SINGLE_TURNS;
    expect(others).toBeLessThanOrEqual(8 * (SINGLE_TURNS + 1));
    expect(turns).toHaveLength(100 + SINGLE_TURNS);
  });

  it('keeps the queue entry of a process when its first local waiter gives up', async () => {
    const lease = await fixture.locker().acquire('order', OPTIONS);
    const [early, late] = [fixture.locker(), fixture.locker()];
    const served: string[] = [];
    const controller = new AbortController();
    const first = early.acquire('order', { ...OPTIONS, signal: controller.signal });
    await fixture.untilQueued('order', 1);
    const second = early.using('order', OPTIONS, () => served.push('early'));
    const other = late.using('order', OPTIONS, () => served.push('late'));
    await fixture.untilQueued('order', 2);
    controller.abort();
    await expect(first).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    expect(await fixture.queueLength('order')).toBe(2);
    await lease.release();
    await Promise.all([second, other]);
    expect(served).toEqual(['early', 'late']);
  });

  it('ignores a repeated release of an earlier turn', async () => {
    const locker = fixture.locker();
    const first = await locker.acquire('order', OPTIONS);
    const following = locker.acquire('order', OPTIONS);
    await first.release();
    const second = await following;
    // After a local handover, both turns belong to the same hold in the backend.
    expect(second.token).toBe(first.token + 1n);
    expect(await first.release()).toEqual({ released: true });
    expect(await fixture.getToken('order')).toBe(first.token);
    second.assertHeld();
    expect(await fixture.locker().tryAcquire('order')).toBeUndefined();
    expect(await second.release()).toEqual({ released: true });
  });

  it('keeps tokens from running ahead of the clock, however fast the local handovers are', async () => {
    const lockers = [fixture.locker(), fixture.locker()];
    // Each grant reserves 10 ms worth of tokens, and returns most of them within 1 ms.
    const options = { ...OPTIONS, handOver: { turns: 10_000, time: '1ms' } } as const;
    const start = performance.now();
    let count = 0;
    let token = 0n;
    const work = async (locker: Locker): Promise<void> => {
      // Runs for at least 3 s and at least 1,000 turns. On a slow machine, each turn needs its own grant.
      while (performance.now() < start + 3_000 || count < 1_000) {
        await locker.using('order', options, (lease) => {
          expect(lease.token).toBeGreaterThan(token);
          token = lease.token;
          count++;
        });
      }
    };
    await Promise.all(lockers.flatMap((locker) => Array.from({ length: 50 }, () => work(locker))));
    const [seconds, micros] = await fixture.admin.time();
    const aheadMs = (Number(token) - (Number(seconds) * 1e6 + Number(micros))) / 1e3;
    // Tokens may gain at most one second on the clock in 10 minutes.
    expect(aheadMs).toBeLessThan((performance.now() - start) / 600);
  });
});
