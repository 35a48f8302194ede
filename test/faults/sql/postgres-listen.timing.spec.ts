import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { DataSource } from 'typeorm';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { startPgBouncer } from '../../support/servers/pg-bouncer.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { getListenerPids } from './listener-pids.js';

allowWarnings(/^NESTJS_LOCKED_SQL Cannot listen/);

const OPTIONS = { lease: 30_000, wait: 20_000 };
/** The shortest poll interval of a waiter that receives notifications. */
const LISTENING_POLL_MS = 750;
/** The longest poll interval of a waiter that receives no notifications. */
const POLL_MS = 125;

describe('postgres: waking waiters', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
  }, 120_000);

  afterAll(() => fixture.stop());

  /** Measures the ms from a release to the grant in another process, minus an allowance for scheduler delay. */
  async function measureHandoff(
    key: string,
    holder = fixture.locker(),
    waiter = fixture.locker(),
    beforeRelease?: () => unknown,
  ) {
    const lease = await holder.acquire(key, OPTIONS);
    const waiting = waiter.acquire(key, OPTIONS);
    await fixture.untilHasWaiter(key);
    await beforeRelease?.();
    const { result, delayMs } = await withSchedulerDelay(async () => {
      const releasedAt = performance.now();
      await lease.release();
      const next = await waiting;
      const tookMs = performance.now() - releasedAt;
      await next.release();
      return tookMs;
    });
    return result - 5 * delayMs;
  }

  it('wakes a waiter immediately on release, even after a long wait', async () => {
    const [holder, waiter] = [fixture.locker(), fixture.locker()];
    const untilListening = () =>
      pollUntil('the waiter is listening', async () => (await getListenerPids(fixture)).length >= 1).then(() =>
        pause(1_000),
      );
    expect(await measureHandoff('order', holder, waiter, untilListening)).toBeLessThan(LISTENING_POLL_MS / 4);
  });

  it('F28: falls back to polling when the listening connection is terminated, and listens again', async () => {
    const [holder, waiter] = [fixture.locker(), fixture.locker()];
    const cut = async () => {
      await pollUntil('the waiter is listening', async () => (await getListenerPids(fixture)).length >= 1);
      for (const pid of await getListenerPids(fixture)) await fixture.sql('SELECT pg_terminate_backend($1)', [pid]);
    };
    expect(await measureHandoff('cut', holder, waiter, cut)).toBeLessThan(POLL_MS + 50);

    const lease = await holder.acquire('cut', OPTIONS);
    const waiting = waiter.acquire('cut', OPTIONS);
    await pollUntil('the waiter is listening again', async () => (await getListenerPids(fixture)).length >= 1);
    await lease.release();
    await (await waiting).release();
  });

  it('polls with `listen: false`, and opens no listening connection', async () => {
    const options = { url: fixture.server.url, listen: false } as const;
    const [holder, waiter] = [fixture.locker(options), fixture.locker(options)];
    const before = (await getListenerPids(fixture)).length;
    expect(await measureHandoff('polled', holder, waiter, () => pause(300))).toBeLessThan(POLL_MS + 50);
    expect((await getListenerPids(fixture)).length).toBeLessThanOrEqual(before);
  });

  it('polls if the listening connection is refused, and reconnects with backoff', async () => {
    let attempts = 0;
    const refusingServer = createServer((socket) => {
      attempts++;
      socket.destroy();
    });
    await once(refusingServer.listen(0, '127.0.0.1'), 'listening');
    const { port } = refusingServer.address() as AddressInfo;
    const options = { url: fixture.server.url, listen: `postgres://u:p@127.0.0.1:${String(port)}/x` };
    expect(
      await measureHandoff('refused', fixture.locker(options), fixture.locker(options), () => pause(2_000)),
    ).toBeLessThan(POLL_MS + 50);
    // The delays are 250, 500, 1,000 ms and so on. Only one of the two processes waits.
    expect(attempts).toBeGreaterThan(1);
    expect(attempts).toBeLessThan(8);
    refusingServer.close();
  });

  if (IS_FULL_RUN) {
    it('detects an unresponsive listening connection, even under steady traffic', async () => {
      const proxy = await fixture.proxy();
      const listenState = { url: fixture.server.url, listen: proxy.url };
      const [holder, waiter] = [fixture.locker(listenState), fixture.locker(listenState)];
      const untilListening = () =>
        pollUntil('the waiter is listening', async () => (await getListenerPids(fixture)).length >= 1).then(() =>
          pause(1_000),
        );
      expect(await measureHandoff('silent', holder, waiter, untilListening)).toBeLessThan(LISTENING_POLL_MS / 4);
      proxy.blackhole('both');
      const handoffTimes = [Infinity];
      const isDetected = (): boolean => handoffTimes.length > 5 && Math.max(...handoffTimes.slice(-5)) < POLL_MS + 50;
      for (const end = performance.now() + 14_000; performance.now() < end && !isDetected();) {
        handoffTimes.push(await measureHandoff('silent', holder, waiter));
      }
      expect(isDetected()).toBe(true);
    }, 60_000);
  }

  it('completes the `listen` URL from the main connection options, including a password function', async () => {
    const { hostname: host, port, username, password } = new URL(fixture.server.url);
    const driverOptions = { type: 'postgres', host, port: Number(port), username, database: 'locked' } as const;
    const connection = { ...driverOptions, password: () => Promise.resolve(password) };
    const options = { dataSource: new DataSource(connection), listen: `postgres://${host}:${port}/locked` };
    const untilListening = () =>
      pollUntil('the waiter is listening', async () => (await getListenerPids(fixture)).length >= 1).then(() =>
        pause(1_000),
      );
    for (const pid of await getListenerPids(fixture)) await fixture.sql('SELECT pg_terminate_backend($1)', [pid]);
    expect(await measureHandoff('open', fixture.locker(options), fixture.locker(options), untilListening)).toBeLessThan(
      LISTENING_POLL_MS / 4,
    );
  });

  describe('behind PgBouncer in transaction mode', () => {
    let bouncer: Awaited<ReturnType<typeof startPgBouncer>>;

    beforeAll(async () => {
      bouncer = await startPgBouncer(fixture.server);
    }, 120_000);

    afterAll(() => bouncer.stop());

    it('polls, because notifications do not arrive', async () => {
      const [holder, waiter] = [fixture.locker(bouncer.url), fixture.locker(bouncer.url)];
      expect(await measureHandoff('deaf', holder, waiter, () => pause(1_500))).toBeLessThan(POLL_MS + 50);
    });

    it('wakes waiters if `listen` is a direct URL to the server', async () => {
      const options = { url: bouncer.url, listen: fixture.server.url };
      const [holder, waiter] = [fixture.locker(options), fixture.locker(options)];
      const untilListening = () =>
        pollUntil('the waiter is listening', async () => (await getListenerPids(fixture)).length >= 1).then(() =>
          pause(1_000),
        );
      expect(await measureHandoff('direct', holder, waiter, untilListening)).toBeLessThan(LISTENING_POLL_MS / 4);
    });
  });
});
