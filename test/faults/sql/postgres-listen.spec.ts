import { setTimeout as pause } from 'node:timers/promises';
import { Client } from 'pg';
import type { PgClient } from '../../../lib/backends/sql/postgres/postgres.pool.js';
import { WakeChannel } from '../../../lib/backends/sql/postgres/wake-channel.js';
import { keyHash } from '../../../lib/backends/sql/waiting/wake-registry.js';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { startPgBouncer } from '../../support/servers/pg-bouncer.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { getListenerPids } from './listener-pids.js';

allowWarnings(/^NESTJS_LOCKED_SQL Cannot listen/);

const OPTIONS = { lease: 30_000, wait: 20_000 };

describe('postgres: waking waiters', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
  }, 120_000);

  afterAll(() => fixture.stop());

  it('listens only while callers wait, on one connection per process', async () => {
    const [holder, waiter] = [fixture.locker(), fixture.locker()];
    await holder.using('quiet', () => undefined);
    expect(await getListenerPids(fixture)).toEqual([]);
    const leases = await Promise.all(['a', 'b', 'c'].map((key) => holder.acquire(key, OPTIONS)));
    const waiting = ['a', 'b', 'c'].map((key) => waiter.acquire(key, OPTIONS));
    await pollUntil('the waiter is listening', async () => (await getListenerPids(fixture)).length === 1);
    await pause(100);
    expect(await getListenerPids(fixture)).toHaveLength(1);
    for (const lease of leases) await lease.release();
    for (const next of waiting) await (await next).release();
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

  it('warns if the server rejects the credentials of the `listen` URL', async () => {
    const listen = fixture.server.url.replace('password-of-locker', 'canary');
    const warnings: string[] = [];
    const options = { url: fixture.server.url, listen, onWarning: (message: string) => warnings.push(message) };
    const lease = await fixture.locker().acquire('warned', OPTIONS);
    const waiting = fixture.locker(options).acquire('warned', OPTIONS);
    await pollUntil('a warning is reported', () => Promise.resolve(warnings.length > 0));
    await lease.release();
    await (await waiting).release();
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
    await pollUntil('the waiter is listening', async () => (await getListenerPids(fixture)).length >= 1);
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
  });
});
