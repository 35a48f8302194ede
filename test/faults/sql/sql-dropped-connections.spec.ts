import { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { getDriverTimeoutMs } from '../../../lib/backends/sql/pool/server.js';
import { Locker, type LockerOptions } from '../../../lib/core/index.js';
import { systemClock } from '../../../lib/core/time/clock.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import type { Toxic } from '../../support/proxy/toxic.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

const POOL_SIZE = 5;
/** An operation timeout that leaves 2 s for a stall, in tests whose call needs about half of it. */
const TIMEOUT_MS = 6_000;

/** Delays each insert into the lock table by more than half of `TIMEOUT_MS`, like a slow disk. */
const SLOW_INSERTS = {
  postgres: {
    create: [
      'CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(3.1); RETURN NEW; END $$',
      'CREATE TRIGGER slow BEFORE INSERT ON nestjs_locked FOR EACH ROW EXECUTE FUNCTION slow()',
    ],
    drop: 'DROP FUNCTION slow CASCADE',
  },
  mariadb: {
    create: ['CREATE TRIGGER slow AFTER INSERT ON nestjs_locked FOR EACH ROW SET @slept = SLEEP(3.1)'],
    drop: 'DROP TRIGGER slow',
  },
};

/** Counts the connections that send an insert into the lock table. A connection sends the text of a statement once. */
class InsertCounter {
  count = 0;

  readonly toxic: Toxic = () => ({
    toServer: {
      transform: (packet) => {
        if ('chunk' in packet && /INSERT INTO \S*nestjs_locked\b/.test(packet.chunk.toString())) this.count++;
        return [packet];
      },
    },
  });
}

const ENGINES = firstInQuickRun<Engine>(['postgres', 'mariadb']);

/** The proxy imitates a NAT that has forgotten its connections: it discards their traffic, but accepts new ones. */
describe.each(ENGINES)('%s: connections that are dropped silently', (engine) => {
  let fixture: SqlFixture;
  const lockers: Locker[] = [];

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);

  afterEach(async () => {
    jest.restoreAllMocks();
    await Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 })));
  });

  afterAll(() => fixture.stop());

  async function openFullPool(options?: LockerOptions) {
    const proxy = await fixture.proxy();
    const locker = new Locker(typeormAt({ url: proxy.url }), options);
    lockers.push(locker);
    await pollUntil('all connections are open', async () => {
      await Promise.all(Array.from({ length: POOL_SIZE }, () => locker.jobStatus('job')));
      return proxy.acceptedCount === POOL_SIZE;
    });
    return { proxy, locker };
  }

  it('sends keep-alive probes after 10 s of silence', async () => {
    const setKeepAlive = jest.spyOn(Socket.prototype, 'setKeepAlive');
    await openFullPool({ operationTimeout: '1m' });
    expect(setKeepAlive.mock.calls).toEqual(Array.from({ length: POOL_SIZE }, () => [true, 10_000]));
  });

  it('retries on a new connection, with half of the timeout left, if the pool was idle', async () => {
    const { proxy, locker } = await openFullPool({ operationTimeout: TIMEOUT_MS });
    jest.spyOn(systemClock, 'mono').mockImplementation(() => performance.now() + 600_000);
    proxy.freeze();
    // The new connection is slow, so the call fails unless the dropped one is given up early.
    const slowConnection = proxy.blackhole('both');
    const call = locker.using('idle', { wait: 0 }, () => 'acquired');
    const restore = async (): Promise<void> => {
      await pollUntil('the dropped connection is given up', () => Promise.resolve(proxy.acceptedCount > POOL_SIZE));
      await pause(TIMEOUT_MS - getDriverTimeoutMs(TIMEOUT_MS) + 100);
      slowConnection.remove();
    };
    expect(await Promise.all([call, restore()])).toEqual(['acquired', undefined]);
  });

  it('retries on a new connection if the pool was in use just before', async () => {
    const { proxy, locker } = await openFullPool({ operationTimeout: 3_000 });
    // Only 450 ms are left after the driver's timeout. The clock stops there, so that a stall cannot use them up.
    const stopsAt = performance.now() + getDriverTimeoutMs(3_000) + 50;
    jest.spyOn(systemClock, 'mono').mockImplementation(() => Math.min(performance.now(), stopsAt));
    const dropped = new InsertCounter();
    proxy.applyToExisting(dropped.toxic);
    proxy.freeze();
    expect(await locker.using('busy', { wait: 0 }, () => 'acquired')).toBe('acquired');
    expect(dropped.count).toBe(1);
  });

  it('keeps a lease, even if the operation timeout is longer than the lease', async () => {
    const { proxy, locker } = await openFullPool({ operationTimeout: '1m' });
    const lease = await locker.acquire('held');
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
    const { proxy, locker } = await openFullPool({ operationTimeout: TIMEOUT_MS });
    jest.spyOn(systemClock, 'mono').mockImplementation(() => performance.now() + 600_000);
    for (const statement of SLOW_INSERTS[engine].create) await fixture.sql(statement);
    try {
      const sent = new InsertCounter();
      proxy.add(sent.toxic);
      expect(await locker.using('slow', { wait: 0 }, () => sent.count)).toBe(1);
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
      await pollUntil('the locker is closed', () => Promise.resolve(isClosed));
    } finally {
      proxy.cut();
    }
  }, 30_000);

  it('keeps its connections while the server replies', async () => {
    const { proxy, locker } = await openFullPool({ operationTimeout: '1m' });
    // The clock stands still, so that a stall cannot make a statement overdue.
    jest.spyOn(systemClock, 'mono').mockReturnValue(performance.now() + 600_000);
    await Promise.all(['a', 'b', 'c', 'd'].map((key) => locker.using(key, () => undefined)));
    expect([proxy.acceptedCount, proxy.closedCount]).toEqual([POOL_SIZE, 0]);
  });
});
