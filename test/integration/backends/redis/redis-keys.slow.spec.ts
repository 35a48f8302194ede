import { pollUntil } from '../../../support/timing/poll-until.js';
import { monitorRedis } from '../../../support/clients/monitor-redis.js';
import { RedisFixture } from '../../../support/fixtures/redis.fixture.js';

const DAY_MS = 86_400_000;
const OPTIONS = { lease: 3_000, wait: 10_000 };

/** The keys that were declared for one script call, and the keys that it accessed. */
interface ScriptCall {
  readonly declared: readonly string[];
  readonly touched: string[];
}

describe('redis: the keys of a lock', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);

  afterEach(() => fixture.stop());

  /** Covers an immediate grant, queueing, an abort, a handoff, `minHold`, and the gap left for polling clients. */
  async function exerciseAllPaths(): Promise<void> {
    const [one, two] = [fixture.locker(), fixture.locker({ url: fixture.server.url, foreignRetry: 50 })];
    const held = await one.acquire('order', OPTIONS);
    const controller = new AbortController();
    const aborted = two.acquire('order', { ...OPTIONS, signal: controller.signal });
    await fixture.untilQueued('order', 1);
    controller.abort();
    await expect(aborted).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await fixture.untilQueued('order', 0);
    const waiting = two.acquire('order', { ...OPTIONS, minHold: 10 });
    await fixture.untilQueued('order', 1);
    await held.release();
    await (await waiting).release();
    for (const locker of [one, two, one]) await locker.using('order', OPTIONS, () => undefined);
  }

  it('a script accesses only declared keys, which a cluster needs for routing', async () => {
    const calls: ScriptCall[] = [];
    const stop = await monitorRedis(fixture.server.adminUrl, (name, args, source) => {
      const count = Number(args[1]);
      if (/^eval(sha)?$/i.test(name)) calls.push({ declared: args.slice(2, 2 + count), touched: [] });
      else if (source === 'lua') calls.at(-1)?.touched.push(...getKeyArguments(name.toLowerCase(), args));
    });
    try {
      await exerciseAllPaths();
    } finally {
      stop();
    }
    // Proves that the test is not vacuous: all four keys of a lock were accessed.
    expect(new Set(calls.flatMap(({ touched }) => touched)).size).toBeGreaterThanOrEqual(4);
    for (const { declared, touched } of calls) expect(declared).toEqual(expect.arrayContaining(touched));
  });

  it('only the token floor remains after a lock is released, and it expires after a day', async () => {
    await exerciseAllPaths();
    // The record of the last gap expires on its own.
    await pollUntil('only the token floor remains', async () => (await fixture.leftoverKeys()).length === 0);
    const [floor = '', ...more] = await fixture.admin.keys('*');
    expect([floor, more]).toEqual(['nestjs-locked:floor{lock:order}', []]);
    const ttlMs = await fixture.admin.pttl(floor);
    expect(ttlMs).toBeGreaterThan(DAY_MS / 2);
    expect(ttlMs).toBeLessThanOrEqual(DAY_MS + 1_000);
  });
});

/** Returns the key arguments of a command. Supports only the commands that the script uses. */
function getKeyArguments(command: string, args: readonly string[]): readonly string[] {
  if (command === 'time' || command === 'publish') return [];
  return command === 'mget' ? args : args.slice(0, 1);
}
