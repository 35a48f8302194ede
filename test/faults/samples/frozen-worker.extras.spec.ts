// Two real workers, which SIGSTOP freezes. The gateway's pool is in this process, so that a test can advance its timers.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { jest } from '@jest/globals';
import { WorkerPool } from '../../../sample-app/src/gateway/worker-pool.service.js';
import { PROBE_AFTER_MS } from '../../../sample-app/src/gateway/worker.client.js';
import { PLACE_ORDER } from '../../../sample-app/src/messages.js';
import { fakeRxjsTimeouts, useDatabaseFile } from '../../support/fixtures/shop.fixture.js';
import { freePorts } from '../../support/free-ports.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const TIMEOUT_MS = 120_000;

describe('a gateway with frozen workers', () => {
  const getDatabaseFile = useDatabaseFile();
  const cleanups: (() => Promise<unknown>)[] = [];
  let pool: WorkerPool;
  let first: Worker;
  let second: Worker;
  let orders: number;

  type Worker = Awaited<ReturnType<typeof startWorker>>;

  /** Each worker has its own database, so that a frozen one cannot block the other. */
  async function startWorker(port: number) {
    const storage = { DATABASE_URL: `sqlite:${getDatabaseFile()}-${port}`, LOCK_URL: 'memory:' };
    const env = { ROLE: 'worker', PORT: String(port), PAYMENT_MS: '1', ...storage };
    const child = spawn(process.execPath, [resolve('dist/sample-app/src/main.js')], { env });
    const exited = once(child, 'exit');
    cleanups.push(() => {
      child.kill('SIGKILL');
      return exited;
    });
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    await pollUntil('the worker listens', async () => output.includes('The worker is listening'), TIMEOUT_MS / 2);
    const countSales = () => output.match(/Sold one lamp/g)?.length ?? 0;
    return {
      freeze: () => child.kill('SIGSTOP'),
      resume: () => child.kill('SIGCONT'),
      countSales,
      untilSold: (count: number) => pollUntil(`the worker has sold ${count}`, async () => countSales() === count),
    };
  }

  function buy(): Promise<string> {
    const n = orders++;
    const outcome = pool.send(PLACE_ORDER, { requestId: `order-${n}`, buyer: `buyer-${n}`, sku: 'lamp' });
    return outcome.then(String, String);
  }

  beforeEach(async () => {
    const [firstPort = 0, secondPort = 0] = await freePorts(2);
    [first, second] = await Promise.all([startWorker(firstPort), startWorker(secondPort)]);
    fakeRxjsTimeouts();
    pool = new WorkerPool();
    for (const port of [firstPort, secondPort]) pool.add('127.0.0.1', port);
    orders = 0;
  }, TIMEOUT_MS);

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0)) await cleanup();
    await pool.beforeApplicationShutdown();
    jest.useRealTimers();
  });

  it(
    'skips a frozen worker, and uses it again when it resumes',
    async () => {
      first.freeze();
      const stuck = buy();
      expect(await buy()).toBe('sold');
      jest.advanceTimersByTime(PROBE_AFTER_MS);

      const later = Promise.all([buy(), buy(), buy(), buy()]);
      await second.untilSold(5);
      expect(await later).toEqual(['sold', 'sold', 'sold', 'sold']);

      first.resume();
      expect(await stuck).toBe('sold');
      await pollUntil('the first worker gets a new order', async () => {
        expect(await buy()).toBe('sold');
        return first.countSales() > 1;
      });
    },
    TIMEOUT_MS,
  );

  it(
    'keeps sending to the worker that froze last if both are frozen',
    async () => {
      first.freeze();
      second.freeze();
      const toFirst = buy();
      const toSecond = buy();
      jest.advanceTimersByTime(PROBE_AFTER_MS);

      const later = [buy(), buy()];
      second.resume();
      await second.untilSold(3);
      expect(await Promise.all([toSecond, ...later])).toEqual(['sold', 'sold', 'sold']);

      first.resume();
      expect(await toFirst).toBe('sold');
    },
    TIMEOUT_MS,
  );
});
