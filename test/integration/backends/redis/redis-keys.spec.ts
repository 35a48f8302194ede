import { askUntil } from '../../../support/timing/ask-until.js';
import { monitorRedis } from '../../../support/clients/monitor-redis.js';
import { RedisStage } from '../../../support/stages/redis.stage.js';

const DAY_MS = 86_400_000;
const OPTIONS = { lease: 3_000, wait: 10_000 };

/** What a script has done, and the keys that were declared for it. */
interface Seen {
  readonly declared: readonly string[];
  readonly touched: string[];
}

describe('redis: the keys of a lock', () => {
  let stage: RedisStage;

  beforeEach(async () => {
    stage = await RedisStage.start();
  }, 120_000);

  afterEach(() => stage.stop());

  /** Granted at once, queued, handed over, given up, kept, left free for a client that polls. */
  async function everyWay(): Promise<void> {
    const [one, two] = [stage.locker(), stage.locker({ url: stage.server.url, foreignRetry: 50 })];
    const held = await one.acquire('order', OPTIONS);
    const impatience = new AbortController();
    const impatient = two.acquire('order', { ...OPTIONS, signal: impatience.signal });
    await stage.untilQueued('order', 1);
    impatience.abort();
    await expect(impatient).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await stage.untilQueued('order', 0);
    const waiting = two.acquire('order', { ...OPTIONS, minHold: 10 });
    await stage.untilQueued('order', 1);
    await held.release();
    await (await waiting).release();
    for (const locker of [one, two, one]) await locker.using('order', OPTIONS, () => undefined);
  }

  it('R22: a script touches no key that was not declared for it: a cluster could not send it to its place', async () => {
    const seen: Seen[] = [];
    const stop = await monitorRedis(stage.server.adminUrl, (name, args, source) => {
      const count = Number(args[1]);
      if (/^eval(sha)?$/i.test(name)) seen.push({ declared: args.slice(2, 2 + count), touched: [] });
      else if (source === 'lua') seen.at(-1)?.touched.push(...keysOf(name.toLowerCase(), args));
    });
    try {
      await everyWay();
    } finally {
      stop();
    }
    // Teeth: each of the four parts of a lock has been seen.
    expect(new Set(seen.flatMap(({ touched }) => touched)).size).toBeGreaterThanOrEqual(4);
    for (const { declared, touched } of seen) expect(declared).toEqual(expect.arrayContaining(touched));
  });

  it('R16: nothing stays of a lock but its token floor, and that for a day', async () => {
    await everyWay();
    // What is known of the last gap ends by itself.
    await askUntil('nothing else remains', async () => (await stage.leftovers()).length === 0);
    const [floor = '', ...more] = await stage.admin.keys('*');
    expect([floor, more]).toEqual(['nestjs-locked:floor{lock:order}', []]);
    const leftMs = await stage.admin.pttl(floor);
    expect(leftMs).toBeGreaterThan(DAY_MS / 2);
    expect(leftMs).toBeLessThanOrEqual(DAY_MS + 1_000);
  });
});

/** Of the commands that the script calls. */
function keysOf(command: string, args: readonly string[]): readonly string[] {
  if (command === 'time' || command === 'publish') return [];
  return command === 'mget' ? args : args.slice(0, 1);
}
