import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { Client } from 'pg';
import type { PgClient } from '../../../lib/backends/sql/postgres/postgres.pool.js';
import { WakeChannel } from '../../../lib/backends/sql/postgres/wake-channel.js';
import { keyHash } from '../../../lib/backends/sql/waiting/wake-registry.js';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { startPgBouncer } from '../../support/servers/pg-bouncer.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { allowWarnings } from '../../support/allow-warnings.js';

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

  /** Returns the PIDs of the server processes that have run LISTEN. */
  async function getListenerPids(): Promise<number[]> {
    const rows = await fixture.sql(
      `SELECT pid FROM pg_stat_activity WHERE query LIKE 'LISTEN%' AND usename = 'locker'`,
    );
    return rows.map(({ pid }) => Number(pid));
  }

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

  it('listens only while callers wait, on one connection per process', async () => {
    const [holder, waiter] = [fixture.locker(), fixture.locker()];
    await holder.using('quiet', () => undefined);
    expect(await getListenerPids()).toEqual([]);
    const leases = await Promise.all(['a', 'b', 'c'].map((key) => holder.acquire(key, OPTIONS)));
    const waiting = ['a', 'b', 'c'].map((key) => waiter.acquire(key, OPTIONS));
    await pollUntil('the waiter is listening', async () => (await getListenerPids()).length === 1);
    await pause(100);
    expect(await getListenerPids()).toHaveLength(1);
    for (const lease of leases) await lease.release();
    for (const next of waiting) await (await next).release();
  });

  it('wakes a waiter immediately on release, even after a long wait', async () => {
    const [holder, waiter] = [fixture.locker(), fixture.locker()];
    const untilListening = () =>
      pollUntil('the waiter is listening', async () => (await getListenerPids()).length >= 1).then(() => pause(1_000));
    expect(await measureHandoff('order', holder, waiter, untilListening)).toBeLessThan(LISTENING_POLL_MS / 4);
  });

  it('F28: falls back to polling when the listening connection is terminated, and listens again', async () => {
    const [holder, waiter] = [fixture.locker(), fixture.locker()];
    const cut = async () => {
      await pollUntil('the waiter is listening', async () => (await getListenerPids()).length >= 1);
      for (const pid of await getListenerPids()) await fixture.sql('SELECT pg_terminate_backend($1)', [pid]);
    };
    expect(await measureHandoff('cut', holder, waiter, cut)).toBeLessThan(POLL_MS + 50);

    const lease = await holder.acquire('cut', OPTIONS);
    const waiting = waiter.acquire('cut', OPTIONS);
    await pollUntil('the waiter is listening again', async () => (await getListenerPids()).length >= 1);
    await lease.release();
    await (await waiting).release();
  });

  it('sends a notification on release only if there is a waiter', async () => {
    const notifications: (string | undefined)[] = [];
    const observer = new Client(fixture.server.adminUrl);
    observer.on('notification', ({ payload }) => {
      // Ignores the probes that other listeners send to themselves to check their connection.
      if (payload?.startsWith(keyHash('untold')) === true) notifications.push(payload);
    });
    await observer.connect();
    try {
      await observer.query('LISTEN nestjs_locked');
      const [holder, waiter] = [fixture.locker(), fixture.locker({ url: fixture.server.url, listen: false })];
      for (let round = 0; round < 10; round++) await holder.using('untold', () => undefined);
      await observer.query('SELECT 1');
      expect(notifications).toEqual([]);
      const lease = await holder.acquire('untold', OPTIONS);
      // This lease is too short for the queue, so the waiter depends on the shared channel.
      const waiting = waiter.acquire('untold', { ...OPTIONS, lease: 2_500 });
      await fixture.untilHasWaiter('untold');
      await lease.release();
      await (await waiting).release();
      await observer.query('SELECT 1');
      // The first release notifies because of the wait marker. The waiter's own release may still fall in the grace
      // period.
      expect(notifications.length).toBeGreaterThan(0);
      expect(notifications.length).toBeLessThanOrEqual(2);
    } finally {
      await observer.end();
    }
  });

  it('polls with `listen: false`, and opens no listening connection', async () => {
    const options = { url: fixture.server.url, listen: false } as const;
    const [holder, waiter] = [fixture.locker(options), fixture.locker(options)];
    const before = (await getListenerPids()).length;
    expect(await measureHandoff('polled', holder, waiter, () => pause(300))).toBeLessThan(POLL_MS + 50);
    expect((await getListenerPids()).length).toBeLessThanOrEqual(before);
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

  it('detects an unresponsive listening connection, even under steady traffic', async () => {
    const proxy = await fixture.proxy();
    const listenState = { url: fixture.server.url, listen: proxy.url };
    const [holder, waiter] = [fixture.locker(listenState), fixture.locker(listenState)];
    const untilListening = () =>
      pollUntil('the waiter is listening', async () => (await getListenerPids()).length >= 1).then(() => pause(1_000));
    expect(await measureHandoff('silent', holder, waiter, untilListening)).toBeLessThan(LISTENING_POLL_MS / 4);
    proxy.blackhole('both');
    const handoffTimes = [Infinity];
    const isDetected = (): boolean => handoffTimes.length > 5 && Math.max(...handoffTimes.slice(-5)) < POLL_MS + 50;
    for (const end = performance.now() + 14_000; performance.now() < end && !isDetected();) {
      handoffTimes.push(await measureHandoff('silent', holder, waiter));
    }
    expect(isDetected()).toBe(true);
  }, 60_000);

  it('completes the `listen` URL from the main connection options, including a password function', async () => {
    const { hostname: host, port, username, password } = new URL(fixture.server.url);
    const driverOptions = { type: 'postgres', host, port: Number(port), username, database: 'locked' } as const;
    const connection = { ...driverOptions, password: () => Promise.resolve(password) };
    const options = { connection, listen: `postgres://${host}:${port}/locked` };
    const untilListening = () =>
      pollUntil('the waiter is listening', async () => (await getListenerPids()).length >= 1).then(() => pause(1_000));
    for (const pid of await getListenerPids()) await fixture.sql('SELECT pg_terminate_backend($1)', [pid]);
    expect(await measureHandoff('open', fixture.locker(options), fixture.locker(options), untilListening)).toBeLessThan(
      LISTENING_POLL_MS / 4,
    );
  });

  it('warns if the server rejects the credentials of the `listen` URL', async () => {
    const listen = fixture.server.url.replace('password-of-locker', 'canary');
    const warnings: string[] = [];
    const options = { url: fixture.server.url, listen, onWarning: (message: string) => warnings.push(message) };
    await measureHandoff('warned', fixture.locker(), fixture.locker(options), () =>
      pollUntil('a warning is reported', () => Promise.resolve(warnings.length > 0)),
    );
    expect(warnings).toEqual([expect.stringMatching(/`listen`.*credentials/)]);
  });

  it('rejects an invalid `listen` URL immediately', () => {
    const listen = 'postgres://app:canary@db:99999/shop';
    expect(() => fixture.locker({ url: fixture.server.url, listen })).toThrow(
      expect.objectContaining({ code: 'LOCK_OPTIONS', option: 'listen' }) as Error,
    );
  });

  it('closes immediately while listening', async () => {
    const locker = fixture.locker();
    const lease = await fixture.locker().acquire('closing', OPTIONS);
    const waiting = locker.acquire('closing', OPTIONS).catch((error: unknown) => error);
    await pollUntil('the waiter is listening', async () => (await getListenerPids()).length >= 1);
    await locker.close({ drain: 0 });
    expect(await waiting).toMatchObject({ code: 'LOCK_SHUTDOWN' });
    await lease.release();
  });

  describe('behind PgBouncer in transaction mode', () => {
    let bouncer: Awaited<ReturnType<typeof startPgBouncer>>;

    beforeAll(async () => {
      bouncer = await startPgBouncer(fixture.server);
    }, 120_000);

    afterAll(() => bouncer.stop());

    it('acquires, renews and releases locks, whichever server connection runs the statements', async () => {
      const lockers = [fixture.locker(bouncer.url), fixture.locker(bouncer.url), fixture.locker()];
      let holders = 0;
      let lastToken = 0n;
      const work = lockers.flatMap((locker) =>
        Array.from({ length: 4 }, async () => {
          for (let round = 0; round < 10; round++) {
            await locker.using('bounced', { ...OPTIONS, lease: 1_000, handOver: false }, async (lease) => {
              expect(++holders).toBe(1);
              expect(lease.token).toBeGreaterThan(lastToken);
              lastToken = lease.token;
              await pause(1);
              lease.assertHeld();
              holders--;
            });
          }
        }),
      );
      await Promise.all(work);
      const lease = await fixture.locker(bouncer.url).acquire('renewed', { lease: 2_000 });
      await pause(2_500);
      lease.assertHeld();
      await lease.release();
    }, 60_000);

    it('detects that no notifications arrive although LISTEN succeeded', async () => {
      const notifier = new Client(bouncer.url);
      await notifier.connect();
      const listenState: boolean[] = [];
      const channel = new WakeChannel({
        channel: 'nestjs_locked',
        ownChannel: 'own',
        // The types of `pg` do not declare unref().
        createClient: () => new Client(bouncer.url) as unknown as PgClient,
        notify: async (payload) => {
          listenState.push(listener.isListening);
          await notifier.query('SELECT pg_notify($1, $2)', ['own', payload]);
        },
      });
      const listener = channel.listen('order', () => undefined);
      await pollUntil('the channel has sent two probes', () => Promise.resolve(listenState.length > 1), 5_000);
      expect([...listenState, listener.isListening]).toEqual([false, false, false]);
      channel.close();
      await notifier.end();
    });

    it('polls, because notifications do not arrive', async () => {
      const [holder, waiter] = [fixture.locker(bouncer.url), fixture.locker(bouncer.url)];
      expect(await measureHandoff('deaf', holder, waiter, () => pause(1_500))).toBeLessThan(POLL_MS + 50);
    });

    it('wakes waiters if `listen` is a direct URL to the server', async () => {
      const options = { url: bouncer.url, listen: fixture.server.url };
      const [holder, waiter] = [fixture.locker(options), fixture.locker(options)];
      const untilListening = () =>
        pollUntil('the waiter is listening', async () => (await getListenerPids()).length >= 1).then(() =>
          pause(1_000),
        );
      expect(await measureHandoff('direct', holder, waiter, untilListening)).toBeLessThan(LISTENING_POLL_MS / 4);
    });
  });
});
