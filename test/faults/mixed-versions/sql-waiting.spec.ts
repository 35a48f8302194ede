// How the versions wake each other's waiters. A waiter that is not woken still gets the key by polling, so these tests
// observe the notifications and the session locks. Each Locker has its own connections, and stands for a process.
import { jest } from '@jest/globals';
import pg from 'pg';
import { DataSource } from 'typeorm';
import { isBusy, type Lease, type Locker } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { acquireOrFail, createAcquireRequest } from '../../support/fixtures/sqlite-lock-file.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { DIRECTIONS, type Version } from './fleet/fleet.js';
import { loadPresent, useReleaseLoader } from './fleet/load-package.js';

allowWarnings(/^NESTJS_LOCKED_COPIES /);

/** The number of waiters that fit into a row on PostgreSQL. */
const CAPACITY = 270;
const OPTIONS = { lease: '60s', wait: '60s', handOver: false } as const;

describe('waiters in a mixed fleet', () => {
  const loaders = { released: useReleaseLoader(), present: loadPresent };
  const lockers: Locker[] = [];
  let fixture: SqlFixture;

  function useServer(engine: Engine): void {
    beforeAll(async () => void (fixture = await SqlFixture.start(engine)), 120_000);
    afterEach(async () => {
      jest.restoreAllMocks();
      await Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 })));
      await fixture.clear();
    });
    afterAll(() => fixture.stop());
  }

  async function connect(version: Version): Promise<Locker> {
    const [core, { typeorm }] = [await loaders[version]('core'), await loaders[version]('backends/typeorm')];
    const dataSource = new DataSource({ type: fixture.server.engine, url: fixture.server.url });
    const locker = new core.Locker(typeorm({ dataSource }));
    lockers.push(locker);
    await locker.ping();
    return locker;
  }

  /** Starts the only waiter, and resolves when it is in the queue. `name` is its entry. */
  async function enqueue(locker: Locker): Promise<{ readonly name: string; readonly granted: Promise<Lease> }> {
    const granted = locker.acquire('k', OPTIONS);
    // If the test fails before it awaits this grant, the rejection must not affect other tests.
    granted.catch(() => undefined);
    await fixture.untilQueued('k', 1);
    return { name: (await fixture.ownerEntries('k'))[1]!, granted };
  }

  describe('on postgres', () => {
    useServer('postgres');

    it.each(DIRECTIONS)('a %s holder notifies a %s waiter on the channel of its process', async (first, second) => {
      const [holder, waiter] = [await connect(first), await connect(second)];
      const emit = jest.spyOn(pg.Client.prototype, 'emit');
      const listReceived = (): pg.Notification[] =>
        emit.mock.calls.flatMap(([event, message]) => (event === 'notification' ? [message as pg.Notification] : []));
      const lease = await holder.acquire('k', OPTIONS);
      const { name, granted } = await enqueue(waiter);
      const channel = `nestjs_locked_${name.slice(-8)}`;
      await pollUntil('the waiter has tested its channel', async () =>
        listReceived().some((probe) => probe.channel === channel),
      );

      await lease.release();
      const listHandoffs = (): pg.Notification[] => listReceived().filter(({ payload }) => payload?.includes(name));
      await pollUntil('the handoff has arrived', async () => listHandoffs().length > 0);
      // The payload starts with the FNV-1a hash of the key.
      expect(listHandoffs()).toMatchObject([
        { channel, payload: expect.stringMatching(`^ee0c38ea ${name} \\d+ \\d+$`) },
      ]);
      expect((await granted).token).toBeGreaterThan(lease.token);
    });

    it(`${CAPACITY} waiters of both versions fit into the queue, and are served in order`, async () => {
      const backends = [(await connect('released')).backend, (await connect('present')).backend];
      const waiters = Array.from({ length: CAPACITY }, (_, i) => ({
        backend: backends[i % 2]!,
        request: createAcquireRequest({ key: 'k', leaseMs: 60_000, mayWait: true, joinsQueue: true }),
      }));
      let hold = await acquireOrFail(backends[1]!, { key: 'k', leaseMs: 60_000 });
      for (const { backend, request } of waiters) expect(isBusy(await backend.acquire(request))).toBe(true);
      const names = (await fixture.ownerEntries('k')).slice(1);
      expect(names).toHaveLength(CAPACITY);

      for (const [turn, { backend, request }] of waiters.entries()) {
        expect(await hold.release({ used: 1 })).toBe(true);
        hold = await acquireOrFail(backend, request);
        expect(await fixture.ownerEntries('k')).toEqual(names.slice(turn));
      }
      await hold.release({ used: 1 });
    }, 60_000);
  });

  describe('on mariadb', () => {
    useServer('mariadb');

    const isLocked = async (name: string): Promise<boolean> =>
      (await fixture.sql('SELECT IS_USED_LOCK(?) AS id', [`nestjs_locked:${name}`]))[0]?.['id'] !== null;

    it.each(DIRECTIONS)(
      'the session lock of a %s holder blocks a %s waiter until the release',
      async (first, second) => {
        const [holder, waiter] = [await connect(first), await connect(second)];
        // A holder has a session lock only if the key is contended.
        const earlier = await waiter.acquire('k', OPTIONS);
        const held = await enqueue(holder);
        await earlier.release();
        const lease = await held.granted;
        expect(await isLocked(held.name)).toBe(true);

        const { granted } = await enqueue(waiter);
        await pollUntil(
          'the waiter is blocked',
          async () => (await fixture.count("state = 'User lock'", 'information_schema.processlist')) === 1,
        );
        await lease.release();
        expect((await granted).token).toBeGreaterThan(lease.token);
        expect(await isLocked(held.name)).toBe(false);
      },
    );
  });
});
