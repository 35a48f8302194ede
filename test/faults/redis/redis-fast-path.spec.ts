import { Redis } from 'ioredis';
import { SOURCE } from '../../../lib/backends/redis/lua/lock.script.js';
import { FAST_PATH_SOURCE } from '../../../lib/backends/redis/lua/fast-path.script.js';
import { seeded } from '../../support/random.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { rounds, SEED } from '../../support/rounds.js';

/** The clock of the server, as the test sets it. */
const CLOCK = "redis.call('TIME')";
const NAMES = ['lock', 'floor', 'queue', 'waiters'];
const OWNERS = ['ann', 'bob'];
/** Tokens are handed out in advance of the clock when one grant has many. */
const TURNS = [1, 3, 500_000];

/** Both are run at the same time, and what they keep ends at the same time. */
const SIMULTANEOUS_MS = 1_000;

type Operation = readonly [name: string, ...args: (string | number)[]];

describe('the quick beginning of the script', () => {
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

  it('does what the rest of it would do', async () => {
    const sources = [SOURCE, SOURCE.replace(FAST_PATH_SOURCE, '')];
    expect(sources[1]!.length).toBeLessThan(SOURCE.length - 1_000);
    const random = seeded(SEED);
    const one = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)]!;
    const seen = new Set<string>();
    let micros = Date.now() * 1_000;
    let held = 'nothing';
    for (let step = 0; step < 100 * rounds('realHistories'); step++) {
      micros += Math.floor(random() * 30_000);
      const operation = (): Operation =>
        one<Operation>([
          ['acquire', one(OWNERS), 60_000, one(TURNS), one([0, 0, 0, 60_000])],
          ['renew', one([held, 'nothing']), one([60_000, 70_000])],
          ['release', one([held, held, 'nothing']), one([1, 2]), one([0, 0, 0, 60_000])],
          ['leave', one(OWNERS), ''],
        ]);
      const batch = [operation(), ...one([[], [operation()]])];
      const [quick, whole] = await Promise.all(sources.map((source, i) => run(source, String(i), batch, micros)));
      expect({ step, batch, ...quick?.told }).toEqual({ step, batch, ...whole?.told });
      quick!.endsIn.forEach((ms, i) => expect(Math.abs(ms - whole!.endsIn[i]!)).toBeLessThan(SIMULTANEOUS_MS));
      held = quick!.told.lock ?? 'nothing';
      seen.add(`${batch[0]![0]} ${quick!.told.replies[0]![0]}`);
    }
    // Of each operation, some were granted and some were not.
    for (const name of ['acquire', 'renew', 'release'])
      expect([...seen]).toEqual(expect.arrayContaining([`${name} 0`, `${name} 1`]));
  });

  /** One batch on the keys `<side>:…`, and what stands there then. */
  async function run(source: string, side: string, batch: readonly Operation[], micros: number) {
    const all = NAMES.map((name) => `${side}:${name}`);
    const keys = batch.flatMap(([name]) => (name === 'renew' ? all.slice(0, 1) : all));
    const lines = ['', 0, ...batch.flatMap((call) => Array.from({ length: 5 }, (_, i) => call[i] ?? ''))];
    const clock = `{ ${Math.floor(micros / 1e6)}, ${micros % 1e6} }`;
    const text = `${lines.join('\n')}\n`;
    const replies = (await admin.eval(source.replace(CLOCK, clock), keys.length, ...keys, text)) as string[];
    const [lock, floor] = await admin.mget(all.slice(0, 2));
    const endsIn = await Promise.all(all.slice(0, 2).map((key) => admin.pttl(key)));
    // A refusal says how long the lease still runs, which the server reckons by its own clock.
    const said = replies.map((reply) => reply.replace(/^0 \d+/, '0'));
    return { told: { replies: said, lock, floor, queue: await admin.zcard(all[2]!) }, endsIn };
  }
});
