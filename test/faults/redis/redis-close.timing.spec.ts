import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { runNode } from '../../support/processes/run-node.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

/** Half of the time that core allows for closing a backend. */
const CLOSED_WITHIN_MS = 1_000;
/** The driver's timer for an unresponsive socket lasts as long as the operation timeout. */
const EXITED_WITHIN_MS = 2_000;

/**
 * A script that uses a key through the built package, closes, and prints the ms until it closed and until it exited.
 */
const createScript = (target: string, cleanup: string): string => `
  import { Redis } from 'ioredis';
  import { Locker } from 'nestjs-locked/core';
  import { redis } from 'nestjs-locked/redis';
  const url = process.argv[1];
  const target = ${target};
  const locker = new Locker(redis(target));
  const lease = await locker.acquire('order');
  await lease.release();
  const since = performance.now();
  const elapsed = () => Math.round(performance.now() - since);
  const times = {};
  process.on('exit', () => console.log(JSON.stringify({ ...times, exitedMs: elapsed() })));
  await locker.close();
  times.closedMs = elapsed();
  ${cleanup}
`;

/** F42: the server stops responding while the locker closes. */
describe('redis: close() with an unresponsive server', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);

  afterEach(() => fixture.stop());

  it.each([
    ['with connections that the backend opened', '{ url }', ''],
    [
      'with a client supplied by the user',
      '{ client: new Redis(url) }',
      'target.client.disconnect(); target.client.stream.destroy();',
    ],
  ])('%s: finishes within its timeout, and lets the process exit', async (_name, target, cleanup) => {
    const proxy = await fixture.proxy();
    let quits = 0;
    proxy.filter((direction, chunk) => {
      if (direction === 'toClient' || !/\r\nquit\r\n/i.test(String(chunk))) return chunk;
      quits++;
      proxy.blackhole('both');
      return undefined;
    });
    const { result, delayMs } = await withSchedulerDelay(() =>
      runNode(['--input-type=module', '-e', createScript(target, cleanup), proxy.url]),
    );
    expect(result).toMatchObject({ code: 0 });
    const { closedMs, exitedMs } = JSON.parse(result.output) as { closedMs: number; exitedMs: number };
    const slackMs = 100 + 10 * delayMs;
    expect(quits).toBeGreaterThan(0);
    expect(closedMs).toBeLessThan(CLOSED_WITHIN_MS + slackMs);
    expect(exitedMs).toBeLessThan(EXITED_WITHIN_MS + slackMs);
  });
});
