import { Redis } from 'ioredis';
import { askUntil } from '../../support/timing/ask-until.js';
import type { ClientSettings, LockProcess } from '../../support/lock-clients/lock-process.js';
import { LockProcesses } from '../../support/lock-clients/lock-processes.js';
import { monitorRedis } from '../../support/clients/monitor-redis.js';
import { oneEach } from '../../support/rounds.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { untilHeard } from '../../support/clients/until-heard.js';

const FOREIGNERS: readonly Omit<ClientSettings, 'url'>[] = [
  { client: 'redlock', retryMs: 50 },
  { client: 'redis-semaphore', retryMs: 50 },
  { client: 'redis-py', retryMs: 50 },
  // Its default: never expires.
  { client: 'redis-py', retryMs: 50, leaseMs: null },
];

/** Of ours. */
const MODES = [{}, { foreignRetry: 50 }, { compat: 'redlock' }] as const;

const WAIT_MS = 20_000;
/** The head of the queue looks so often at a key that is held by a client of another kind. */
const LOOKS_MS = { least: 50, most: 250 };
/** Of the others: a third of a waiter's lease. */
const OTHERS_LOOK_MS = 5_000 / 3;
const ROUND_TRIPS_MS = 50;

describe('holds of other clients', () => {
  let server: Server;
  let admin: Redis;
  let processes: LockProcesses;

  beforeAll(async () => {
    server = await startServer('redis');
    processes = new LockProcesses(server.url);
    admin = new Redis(server.url);
  }, 120_000);
  afterAll(async () => {
    await processes.stop();
    admin.disconnect();
    await server.stop();
  });
  beforeEach(() => admin.flushall());
  afterEach(() => processes.takeBack());

  const queued = (count: number): Promise<void> =>
    askUntil(`${count} in the queue`, async () => (await admin.zcard('nestjs-locked:queue{mutex:k}')) === count);

  describe.each(FOREIGNERS)('%j', (foreigner) => {
    it.each(oneEach(FOREIGNERS.indexOf(foreigner), MODES))('excludes ours %j, and ours it', async (mode) => {
      const [ours, theirs] = (await processes.borrow({ client: 'nestjs-locked', ...mode }, foreigner)) as [
        LockProcess,
        LockProcess,
      ];
      expect(await theirs.take('k', 0)).toBe(true);
      expect(await ours.take('k', 0)).toBe(false);
      expect(await ours.take('another', 0)).toBe(true);
      await theirs.giveBack('k');

      expect(await ours.take('k', 0)).toBe(true);
      expect(await theirs.take('k', 0)).toBe(false);
      expect(await theirs.take('a third', 0)).toBe(true);
      await ours.giveBack('k');
      expect(await theirs.take('k', 5_000)).toBe(true);
    });

    it('is waited for by the head alone, which has the key soon after', async () => {
      const settings = [foreigner, { client: 'nestjs-locked' }, { client: 'nestjs-locked' }] as const;
      const [theirs, ...ours] = (await processes.borrow(...settings)) as [LockProcess, LockProcess, LockProcess];
      await theirs.take('k', 0);
      const taken = ours.map((one) => one.take('k', WAIT_MS));
      await queued(2);
      await untilHeard(admin, 'mutex:k');

      const windowMs = 2_000;
      const { result: looks, delayMs } = await withSchedulerDelay(() => looksWithin(server.url, windowMs));
      const [head = 0, others = 0] = [...looks.values()].sort((a, b) => b - a);
      expect(head).toBeGreaterThanOrEqual(Math.floor(windowMs / (LOOKS_MS.most + ROUND_TRIPS_MS + delayMs)));
      expect(head).toBeLessThanOrEqual(Math.ceil((windowMs + delayMs) / LOOKS_MS.least));
      expect(others).toBeLessThanOrEqual(Math.ceil((windowMs + delayMs) / OTHERS_LOOK_MS));

      const handedOn = await withSchedulerDelay(async () => {
        await theirs.giveBack('k');
        const since = performance.now();
        await Promise.race(taken);
        return performance.now() - since;
      });
      expect(handedOn.result).toBeLessThan(LOOKS_MS.most + ROUND_TRIPS_MS + 3 * handedOn.delayMs);
    });
  });

  it('a head that leaves has the next one look', async () => {
    const foreigner = { client: 'redis-py', retryMs: 50, leaseMs: null } as const;
    const settings = [foreigner, { client: 'nestjs-locked' }, { client: 'nestjs-locked' }] as const;
    const [theirs, first, second] = (await processes.borrow(...settings)) as [LockProcess, LockProcess, LockProcess];
    await theirs.take('k', 0);
    const impatient = first.take('k', 3_000);
    await queued(1);
    const patient = second.take('k', WAIT_MS);
    await queued(2);
    expect(await impatient).toBe(false);
    await queued(1);

    const { result: tookMs, delayMs } = await withSchedulerDelay(async () => {
      await theirs.giveBack('k');
      const since = performance.now();
      expect(await patient).toBe(true);
      return performance.now() - since;
    });
    expect(tookMs).toBeLessThan(LOOKS_MS.most + ROUND_TRIPS_MS + 3 * delayMs);
  });
});

/** How often each connection runs a script within a time. */
async function looksWithin(url: string, ms: number): Promise<Map<string, number>> {
  const looks = new Map<string, number>();
  const stop = await monitorRedis(url, (command, _args, source) => {
    if (/^evalsha$/i.test(command)) looks.set(source, (looks.get(source) ?? 0) + 1);
  });
  await new Promise((resolve) => setTimeout(resolve, ms));
  stop();
  return looks;
}
