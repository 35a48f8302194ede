import { Redis } from 'ioredis';
import { SOURCE } from '../../../lib/backends/redis/lua/lock.script.js';
import { FAST_PATH_SOURCE } from '../../../lib/backends/redis/lua/fast-path.script.js';
import { createSeededRandom } from '../../support/random.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { rounds, SEED } from '../../support/rounds.js';

/** The script's call to the server clock, which the test replaces with a fixed time. */
const CLOCK = "redis.call('TIME')";
const NAMES = ['lock', 'floor', 'queue', 'waiters'];
const OWNERS = ['ann', 'bob'];
/** A grant with many turns issues tokens ahead of the clock. */
const TURNS = [1, 3, 500_000];

type Operation = readonly [name: string, ...args: (string | number)[]];

describe('the fast path of the lock script', () => {
  let server: RedisServer;
  let admin: Redis;

  beforeAll(async () => {
    server = await startRedis();
    admin = new Redis(server.adminUrl);
  }, 120_000);
  afterAll(async () => {
    admin.disconnect();
    await server.stop();
  });

  it('behaves like the script without the fast path', async () => {
    const sources = [SOURCE, SOURCE.replace(FAST_PATH_SOURCE, '')];
    expect(sources[1]!.length).toBeLessThan(SOURCE.length - 1_000);
    const random = createSeededRandom(SEED);
    const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)]!;
    const seen = new Set<string>();
    let micros = Date.now() * 1_000;
    let held = 'nothing';
    let longestStepMs = 0;
    for (let step = 0; step < 100 * rounds('realHistories'); step++) {
      micros += Math.floor(random() * 30_000);
      const randomOperation = (): Operation =>
        pick<Operation>([
          ['acquire', pick(OWNERS), 60_000, pick(TURNS), pick([0, 0, 0, 60_000])],
          ['renew', pick([held, 'nothing']), pick([60_000, 70_000])],
          ['release', pick([held, held, 'nothing']), pick([1, 2]), pick([0, 0, 0, 60_000])],
          ['leave', pick(OWNERS), ''],
        ]);
      const batch = [randomOperation(), ...pick([[], [randomOperation()]])];
      const startedAt = Date.now();
      const [fast, slow] = await Promise.all(sources.map((source, i) => run(source, String(i), batch, micros)));
      longestStepMs = Math.max(longestStepMs, Date.now() - startedAt);
      expect({ step, batch, ...fast?.state }).toEqual({ step, batch, ...slow?.state });
      // Equal TTLs were set within one step, and are read within one step, however long a step takes.
      for (const [i, ms] of fast!.ttls.entries()) {
        expect(Math.abs(ms - slow!.ttls[i]!)).toBeLessThanOrEqual(2 * longestStepMs);
      }
      held = fast!.state.lock ?? 'nothing';
      seen.add(`${batch[0]![0]} ${fast!.state.replies[0]![0]}`);
    }
    // Each operation has both succeeded and failed at least once.
    for (const name of ['acquire', 'renew', 'release'])
      expect([...seen]).toEqual(expect.arrayContaining([`${name} 0`, `${name} 1`]));
  });

  /** Runs one batch on the keys `<prefix>:…`. Returns the replies and the resulting state. */
  async function run(source: string, prefix: string, batch: readonly Operation[], micros: number) {
    const all = NAMES.map((name) => `${prefix}:${name}`);
    const keys = batch.flatMap(([name]) => (name === 'renew' ? all.slice(0, 1) : all));
    const lines = ['', 0, ...batch.flatMap((call) => Array.from({ length: 5 }, (_, i) => call[i] ?? ''))];
    const clock = `{ ${Math.floor(micros / 1e6)}, ${micros % 1e6} }`;
    const text = `${lines.join('\n')}\n`;
    const replies = (await admin.eval(source.replace(CLOCK, clock), keys.length, ...keys, text)) as string[];
    const [lock, floor] = await admin.mget(all.slice(0, 2));
    const ttls = await Promise.all(all.slice(0, 2).map((key) => admin.pttl(key)));
    // A refusal contains the remaining lease time, which depends on the server's real clock.
    const normalised = replies.map((reply) => reply.replace(/^0 \d+/, '0'));
    return { state: { replies: normalised, lock, floor, queue: await admin.zcard(all[2]!) }, ttls };
  }
});
