import { randomUUID } from 'node:crypto';
import { Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';
import { zookeeper } from 'nestjs-locked/zookeeper';
import pg from 'pg';
import { OPERATION_TIMEOUT_MS } from '../../lib/core/contract/deadline.js';
import { QuorumFixture } from '../support/fixtures/quorum.fixture.js';
import { SqlFixture } from '../support/fixtures/sql.fixture.js';
import { TcpProxy } from '../support/proxy/tcp-proxy.js';
import { RedisCluster } from '../support/servers/redis-cluster.js';
import { type Server, startServer } from '../support/servers/start-server.js';
import { now, type Period, periodSince } from '../support/timing/period.js';
import { pollUntil } from '../support/timing/poll-until.js';
import { retryOnStall, TimingFailure } from '../support/timing/retry-on-stall.js';

const call = (locker: Locker, key: string, wait = 30): Promise<string> =>
  locker.using(key, { wait, onBusy: () => 'busy', onUnavailable: () => 'unavailable' }, () => 'ran');

/** A healthy server that the machine stalls for the whole threshold of 500 ms is an outage. */
function expectNoOutage(makeCalls: (watchedCall: typeof call) => Promise<unknown>): Promise<void> {
  return retryOnStall(async () => {
    const outages: Period[] = [];
    await makeCalls(async (...args) => {
      const calledAt = now();
      const result = await call(...args);
      // The call may report that the request of an earlier call is still unanswered.
      if (result === 'unavailable') outages.push(periodSince(calledAt - OPERATION_TIMEOUT_MS));
      return result;
    });
    if (outages.length > 0)
      throw new TimingFailure(`${outages.length} calls saw an outage.`, { pauseMs: 400, during: outages });
  });
}

const untilUnavailable = (attempt: () => Promise<string>): Promise<void> =>
  pollUntil('a call sees the outage', async () => (await attempt()) === 'unavailable');

async function repeat(times: number, attempt: () => Promise<string>): Promise<string[]> {
  const results = [];
  for (let round = 0; round < times; round++) results.push(await attempt());
  return results;
}

describe('short waits on PostgreSQL', () => {
  let fixture: SqlFixture;
  let locker: Locker;
  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
  }, 300_000);
  beforeEach(async () => {
    locker = fixture.locker();
    await call(locker, 'connect', 15_000);
  });
  afterEach(() => locker.close());
  afterAll(() => fixture.stop());

  it.each([500, 5_000])('see no outage when %d calls on free keys start together', async (length) => {
    await expectNoOutage((watchedCall) => Promise.all(Array.from({ length }, () => watchedCall(locker, randomUUID()))));
  });

  it('see an outage on every key while the lock table is blocked', async () => {
    const admin = new pg.Client(fixture.server.adminUrl);
    await admin.connect();
    try {
      await admin.query('BEGIN; LOCK TABLE nestjs_locked');
      await untilUnavailable(() => call(locker, randomUUID()));
      expect(new Set(await repeat(10, () => call(locker, randomUUID())))).toEqual(new Set(['unavailable']));
    } finally {
      await admin.end();
    }
    await pollUntil('a call runs again', async () => (await call(locker, randomUUID())) === 'ran');
  });
});

describe('short waits on a Redis Cluster with one dead shard', () => {
  let cluster: RedisCluster;
  beforeAll(async () => {
    cluster = await RedisCluster.start(3, { 'cluster-require-full-coverage': 'no' });
  }, 300_000);
  afterAll(() => cluster.stop());

  it('see an outage on the keys of that shard, and the other keys stay busy', async () => {
    const [locker, holder] = [1, 2].map(() => new Locker(redis({ url: cluster.url }), { heartbeat: false }));
    const getShard = async (key: string) => cluster.getSlotOwner(await cluster.getSlot(key));
    const [dead, healthy] = ['{a}', '{b}'];
    const shard = await getShard(dead);
    expect(await getShard(healthy)).not.toBe(shard);
    const lease = await holder!.acquire(healthy);
    await Promise.all([call(locker!, dead, 15_000), call(locker!, healthy, 0)]);
    shard.signal('SIGSTOP');
    try {
      const isWatching = { value: true };
      const watching = expectNoOutage(async (watchedCall) => {
        const results = [];
        do results.push(await watchedCall(locker!, healthy));
        while (isWatching.value);
        expect(results).not.toContain('ran');
      });
      await untilUnavailable(() => call(locker!, dead));
      // These calls outlast the timeout of the first request.
      const results = await repeat(40, () => call(locker!, dead));
      isWatching.value = false;
      await watching;
      expect(new Set(results)).toEqual(new Set(['unavailable']));
    } finally {
      shard.signal('SIGCONT');
      await lease.release();
      await Promise.all([locker!.close(), holder!.close()]);
    }
  }, 60_000);
});

describe('short waits on a quorum of three Redis servers', () => {
  let fixture: QuorumFixture;
  beforeAll(async () => {
    fixture = await QuorumFixture.open();
  }, 300_000);
  afterAll(() => fixture.close());

  it('see a busy key with one dead server, and an outage with two', async () => {
    const [locker, holder] = [new Locker(fixture.client()), new Locker(fixture.client())];
    await holder.acquire('k', { lease: '1m' });
    await call(locker, 'connect', 15_000);
    fixture.server(3).signal('SIGSTOP');
    try {
      await expectNoOutage(async (watchedCall) => {
        const results = await repeat(40, () => watchedCall(locker, 'k'));
        expect(results).not.toContain('ran');
      });
      fixture.server(2).signal('SIGSTOP');
      await untilUnavailable(() => call(locker, randomUUID()));
      expect(new Set(await repeat(10, () => call(locker, randomUUID())))).toEqual(new Set(['unavailable']));
    } finally {
      for (const number of [2, 3] as const) fixture.server(number).signal('SIGCONT');
      await Promise.all([locker.close(), holder.close({ drain: 0 })]);
    }
  }, 60_000);
});

describe('short waits on a ZooKeeper that cannot be reached', () => {
  let server: Server;
  beforeAll(async () => {
    server = await startServer('zookeeper');
  }, 300_000);
  afterAll(() => server.stop());

  it('still see the outage after an earlier call has stopped waiting', async () => {
    const proxy = await TcpProxy.start(server.url);
    const locker = new Locker(zookeeper({ url: proxy.url }), { heartbeat: false });
    try {
      await call(locker, randomUUID(), 15_000);
      proxy.blackhole('both');
      const controller = new AbortController();
      const earlier = locker.acquire(randomUUID(), { wait: '1m', signal: controller.signal });
      await untilUnavailable(() => call(locker, randomUUID()));
      proxy.refuse();
      proxy.cut();
      await untilUnavailable(() => call(locker, randomUUID()));
      controller.abort();
      await expect(earlier).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
      expect(await repeat(3, () => call(locker, randomUUID()))).toEqual(['unavailable', 'unavailable', 'unavailable']);
    } finally {
      await proxy.heal();
      await locker.close();
      await proxy.close();
    }
  }, 60_000);
});
