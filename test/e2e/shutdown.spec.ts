import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import request from 'supertest';
import { ORDER, useDatabaseFile } from '../support/fixtures/shop.fixture.js';
import { freePorts } from '../support/free-ports.js';
import { firstInQuickRun } from '../support/rounds.js';
import { pollUntil } from '../support/timing/poll-until.js';

/** Longer than the defaults of the transport's `gracePeriod` and of `shutdown.drain`. */
const SLOW_PAYMENT_MS = 13_000;

const getFile = useDatabaseFile();
const cleanups: (() => Promise<unknown>)[] = [];

afterEach(() => Promise.all(cleanups.splice(0).map((cleanup) => cleanup())));

function startProcess(env: NodeJS.ProcessEnv) {
  const child = spawn(process.execPath, ['dist/sample-app/src/main.js'], { env });
  const output = Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  const stop = async (signal: NodeJS.Signals) => {
    child.kill(signal);
    const [stdout, stderr] = await output;
    return stdout + stderr;
  };
  cleanups.push(() => stop('SIGKILL'));
  return { stop };
}

it.each(
  firstInQuickRun([
    ['worker', 3_000],
    ['worker', SLOW_PAYMENT_MS],
    ['all', SLOW_PAYMENT_MS],
  ] as const),
)(
  'confirms an order if the process with ROLE=%s gets SIGTERM during a payment of %i ms',
  async (role, paymentMs) => {
    const [httpPort, workerPort] = await freePorts(2);
    const shop = request(`http://127.0.0.1:${httpPort}`);
    const worker = startProcess({
      ROLE: role,
      PORT: String(role === 'all' ? httpPort : workerPort),
      DATABASE_URL: `sqlite:${getFile()}`,
      PAYMENT_MS: String(paymentMs),
    });
    if (role === 'worker')
      startProcess({ ROLE: 'gateway', PORT: String(httpPort), WORKERS: `127.0.0.1:${workerPort}` });
    await pollUntil('the shop is open', async () => (await shop.get('/health')).ok, 90_000);

    const stopDuringPayment = async () => {
      const isPending = async () => (await shop.get(`/orders/${ORDER.requestId}`)).text.includes('pending');
      await pollUntil('the order is pending', isPending);
      return worker.stop('SIGTERM');
    };
    const [{ status }, output] = await Promise.all([shop.post('/orders').send(ORDER), stopDuringPayment()]);

    expect({ status, output }).toEqual({ status: 201, output: expect.stringContaining('Sold one lamp') });
    expect(output).not.toMatch(/ERROR|LockWarning/);
  },
  180_000,
);
