import { Socket } from 'node:net';
import { jest } from '@jest/globals';
import { typeorm } from '../../../lib/backends/typeorm/index.js';
import { Locker, type LockerOptions } from '../../../lib/core/index.js';
import { systemClock } from '../../../lib/core/util/clock.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const POOL_SIZE = 5;

/** Delays each insert into the lock table by more than half of the default operation timeout, like a slow disk. */
const SLOW_INSERTS = {
  postgres: {
    create: [
      'CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(1.1); RETURN NEW; END $$',
      'CREATE TRIGGER slow BEFORE INSERT ON nestjs_locked FOR EACH ROW EXECUTE FUNCTION slow()',
    ],
    drop: 'DROP FUNCTION slow CASCADE',
  },
  mariadb: {
    create: ['CREATE TRIGGER slow AFTER INSERT ON nestjs_locked FOR EACH ROW SET @slept = SLEEP(1.1)'],
    drop: 'DROP TRIGGER slow',
  },
};

/** The proxy imitates a NAT that has forgotten its connections: it discards their traffic, but accepts new ones. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: connections that are dropped silently', (engine) => {
  let fixture: SqlFixture;
  const lockers: Locker[] = [];

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);

  afterEach(async () => {
    await Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 })));
    jest.restoreAllMocks();
  });

  afterAll(() => fixture.stop());

  async function openFullPool(options?: LockerOptions) {
    const proxy = await fixture.proxy();
    const locker = new Locker(typeorm({ url: proxy.url }), options);
    lockers.push(locker);
    await pollUntil('all connections are open', async () => {
      await Promise.all(Array.from({ length: POOL_SIZE }, () => locker.jobStatus('job')));
      return proxy.acceptedCount === POOL_SIZE;
    });
    return { proxy, locker };
  }

  it('sends keep-alive probes after 10 s of silence', async () => {
    const setKeepAlive = jest.spyOn(Socket.prototype, 'setKeepAlive');
    await openFullPool();
    expect(setKeepAlive.mock.calls).toEqual(Array.from({ length: POOL_SIZE }, () => [true, 10_000]));
  });

  it('retries on a new connection, with half of the timeout left, if the pool was idle', async () => {
    const { proxy, locker } = await openFullPool();
    jest.spyOn(systemClock, 'mono').mockImplementation(() => performance.now() + 600_000);
    proxy.freeze();
    // The new connection is slow, so the call fails unless the dropped one is given up early.
    const slowConnection = proxy.blackhole('both');
    const call = locker.using('idle', { wait: 0 }, () => 'acquired');
    const connected = pollUntil(
      'a new connection opens',
      () => Promise.resolve(proxy.acceptedCount > POOL_SIZE),
      5_000,
    );
    void connected.then(() => setTimeout(() => slowConnection.remove(), 400)).catch(() => undefined);
    expect(await call).toBe('acquired');
  });

  it('retries on a new connection if the pool was in use just before', async () => {
    const { proxy, locker } = await openFullPool({ operationTimeout: '3s' });
    proxy.freeze();
    expect(await locker.using('busy', { wait: 0 }, () => 'acquired')).toBe('acquired');
  });

  it('keeps a lease, even if the operation timeout is longer than the lease', async () => {
    const { proxy, locker } = await openFullPool({ operationTimeout: '1m' });
    const lease = await locker.acquire('held', { lease: '6s' });
    const getExpiry = async (): Promise<unknown> => (await fixture.row('held'))['expires_at'];
    const firstExpiry = await getExpiry();
    proxy.freeze();
    await pollUntil(
      'the lease is renewed or lost',
      async () => lease.state === 'lost' || (await getExpiry()) !== firstExpiry,
    );
    lease.assertHeld();
    proxy.cut();
    await lease.release();
  }, 30_000);

  it('lets a slow statement finish on an idle connection, and sends it only once', async () => {
    const { proxy, locker } = await openFullPool();
    jest.spyOn(systemClock, 'mono').mockImplementation(() => performance.now() + 600_000);
    for (const statement of SLOW_INSERTS[engine].create) await fixture.sql(statement);
    try {
      expect(await locker.using('slow', { wait: 0 }, () => 'acquired')).toBe('acquired');
      expect(proxy.closedCount).toBe(0);
    } finally {
      await fixture.sql(SLOW_INSERTS[engine].drop);
    }
  });

  it('does not wait for the operation timeout if the purge at shutdown gets no reply', async () => {
    const { proxy, locker } = await openFullPool({ operationTimeout: '1m' });
    await locker.using('used', () => undefined);
    await pollUntil('the lock is released', async () => (await fixture.row('used'))['owner'] === null);
    proxy.freeze();
    let isClosed = false;
    void locker.close().then(() => (isClosed = true));
    try {
      await pollUntil('the locker is closed', () => Promise.resolve(isClosed), 5_000);
    } finally {
      proxy.cut();
    }
  }, 30_000);

  it('keeps its connections while the server replies', async () => {
    const { proxy, locker } = await openFullPool();
    jest.spyOn(systemClock, 'mono').mockImplementation(() => performance.now() + 600_000);
    await Promise.all(['a', 'b', 'c', 'd'].map((key) => locker.using(key, () => undefined)));
    expect([proxy.acceptedCount, proxy.closedCount]).toEqual([POOL_SIZE, 0]);
  });
});
