/* These tests send bursts to an IMITATION of a server with a limited rate, in virtual time. */
import { getEventListeners } from 'node:events';
import { jest } from '@jest/globals';
import { BackendClient } from '../../../../lib/core/backend/backend-client.js';
import { every, type Lease, Locker, type LockerOptions } from '../../../../lib/core/index.js';
import type { HeldLease } from '../../../../lib/core/lease/held-lease.js';
import { delayReply } from '../../../support/core/faulty-backend.js';
import { Fixture, watch } from '../../../support/core/fixture.js';
import { createSeededRandom } from '../../../support/random.js';
import { Calls } from './calls.js';
import { advance, delay, settle, useVirtualTime } from './fixtures.js';
import { ImitationServer } from './imitation-server.js';

const MIN_LIMIT = 32;
const TIMEOUT_MS = 2_000;
const WAIT_MS = 15_000;
const OVERLOADED = 'LOCK_BACKEND, transient, not-applied';

let server: ImitationServer;
let locker: Locker;

useVirtualTime();
jest.setTimeout(120_000);

beforeEach(() => {
  jest.spyOn(Math, 'random').mockImplementation(createSeededRandom(1));
});

async function start(requestsPerSecond: number, options: LockerOptions = {}, roundTripMs = 2): Promise<void> {
  server = new ImitationServer(requestsPerSecond);
  server.roundTripMs = roundTripMs;
  locker = new Locker(server.connect(), { heartbeat: false, ...options });
  // The first call also reads the server's clock.
  const first = new Calls().addMany(1, shortCall);
  await advance(1_000);
  expect(first.counts).toEqual({ served: 1 });
}

function shortCall(key: string): Promise<void> {
  return locker.using(key, () => undefined);
}

function longCall(key: string, ms: number): Promise<void> {
  return locker.using(key, () => delay(ms));
}

async function tryAcquire(key: string): Promise<void> {
  if (!(await locker.tryAcquire(key))) throw Object.assign(new Error('The key is busy.'), { code: 'busy' });
}

async function holdLeases(count: number, options = {}): Promise<Lease[]> {
  const leases: Lease[] = [];
  new Calls().addMany(count, async (key) => leases.push(await locker.acquire(key, options)));
  await advance(1_200);
  expect(leases).toHaveLength(count);
  return leases;
}

function countLost(leases: readonly Lease[]): number {
  return leases.filter(({ signal }) => signal.aborted).length;
}

describe('a burst of free keys', () => {
  it('of 10,000 calls loses no earlier lease, and is served at the rate of the server until `wait` ends', async () => {
    await start(400, { quota: { held: 10_020 } });
    const leases = await holdLeases(20);
    const calls = new Calls().addMany(10_000, shortCall);
    await advance(WAIT_MS + TIMEOUT_MS);

    expect(countLost(leases)).toBe(0);
    const { served = 0, ...failed } = calls.counts;
    // A call takes two requests.
    expect(served).toBeGreaterThan(0.95 * 200 * 15);
    expect(failed).toEqual({ [OVERLOADED]: 10_000 - served });
    expect(calls.getDurations(OVERLOADED).min).toBeGreaterThanOrEqual(WAIT_MS);
    expect(calls.getDurations(OVERLOADED).max).toBeLessThan(WAIT_MS + 500);
    // The errors must not all be created in one turn of the event loop.
    expect(calls.getDurations(OVERLOADED).max - calls.getDurations(OVERLOADED).min).toBeGreaterThan(100);
  });

  it('loses no short lease, even with a long `operationTimeout`', async () => {
    await start(400, { operationTimeout: '1m' });
    const leases = await holdLeases(20, { lease: '2s' });
    const calls = new Calls().addMany(1_500, shortCall);
    await advance(WAIT_MS);
    expect(countLost(leases)).toBe(0);
    expect(calls.counts).toEqual({ served: 1_500 });
  });

  it('loses no lease if each call works for 2 s', async () => {
    await start(200);
    const leases = await holdLeases(20);
    const calls = new Calls().addMany(2_000, (key) => locker.using(key, () => delay(2_000)));
    await advance(WAIT_MS + 5_000);
    expect(countLost(leases)).toBe(0);
    expect(Object.keys(calls.counts).toSorted()).toEqual([OVERLOADED, 'served']);
  });

  it('sends no first request while releases fill the slots', async () => {
    await start(400);
    const leases = await holdLeases(200);
    for (const lease of leases) void lease.release();
    await advance(0);
    const send = jest.spyOn(server, 'serve');
    const calls = new Calls().addMany(1, shortCall);
    await advance(0);
    expect(send).not.toHaveBeenCalled();
    await advance(1_000);
    expect(calls.counts).toEqual({ served: 1 });
  });

  it('is served at the rate of the server during a lasting overload', async () => {
    await start(200, { wait: '3s' });
    const calls = await new Calls().addEvenly(300, 12, shortCall);
    expect(calls.counts['served']).toBeGreaterThan(0.9 * 100 * 12);
    expect(Object.keys(calls.counts).toSorted()).toEqual([OVERLOADED, 'served']);
  });

  it('completes nested calls before it grants more outer keys', async () => {
    await start(400);
    const calls = new Calls().addMany(3_000, (key) => locker.using(key, () => shortCall(`${key} inner`)));
    await advance(5_000);
    expect(calls.counts['served']).toBeGreaterThan(0.8 * 100 * 5);
  });

  it('does not hold up the callers of a key that is in use', async () => {
    await start(400);
    const hot = new Calls().addMany(3, () => locker.using('hot', { handOver: false }, () => undefined));
    new Calls().addMany(2_000, shortCall);
    await advance(3_000);
    expect(hot.counts).toEqual({ served: 3 });
  });

  it('costs a job no tick, even if the burst runs under a lock', async () => {
    await start(400);
    const job = locker.job('report', every(3_000));
    const work = jest.fn();
    const calls = new Calls();
    await advance(3_000 - (Date.now() % 3_000) - 100);
    void locker.using('import', () => {
      calls.addMany(2_000, shortCall);
      return delay(WAIT_MS);
    });
    await advance(100);
    for (let tick = 1; tick <= 3; tick++) {
      void job.ring(work);
      await advance(3_000);
      expect(work).toHaveBeenCalledTimes(tick);
    }
    expect(calls.outcomes.length).toBeLessThan(2_000);
  });

  it('is limited behind a Proxy, as NestJS injects a traced backend', async () => {
    await start(400);
    const backend = new Proxy(server.connect(), {
      get(target, property) {
        const value: unknown = Reflect.get(target, property);
        return typeof value === 'function' ? (value.bind(target) as unknown) : value;
      },
    });
    locker = new Locker(backend, { heartbeat: false });
    const calls = new Calls().addMany(1_500, shortCall);
    await advance(WAIT_MS);
    expect(calls.counts).toEqual({ served: 1_500 });
  });

  it('is not limited on other backends', async () => {
    jest.useRealTimers();
    const fixture = new Fixture({ heartbeat: false });
    fixture.backend.always.acquire = delayReply(100);
    new Calls().addMany(100, (key) => fixture.locker.acquire(key));
    await fixture.settle();
    expect(fixture.backend.count('acquire')).toBe(100);
  });
});

describe('a burst of long calls, whose renewals overload the server', () => {
  const CALL_MS = 15_000;

  beforeEach(() => start(100));

  it('loses no lease, and completes the calls that it has started', async () => {
    const leases = await holdLeases(20);
    const calls = new Calls().addMany(750, (key) => longCall(key, CALL_MS));
    await advance(WAIT_MS + CALL_MS + 2 * TIMEOUT_MS);
    expect(countLost(leases)).toBe(0);
    const { served = 0, ...failed } = calls.counts;
    // The server can renew 333 leases.
    expect(served).toBeGreaterThan(333);
    expect(failed).toEqual({ [OVERLOADED]: 750 - served });
  });

  it('loses no lease if the server stalls for 1.2 s', async () => {
    const leases = await holdLeases(20);
    const calls = new Calls().addMany(350, (key) => longCall(key, 5_000));
    await advance(4_000);
    server.stall(1_200);
    await advance(WAIT_MS + 5_000);
    expect(countLost(leases)).toBe(0);
    expect(calls.counts).toEqual({ served: 350 });
  });

  it.each([
    { callCount: 300, minRunsInBurst: 6 },
    { callCount: 350, minRunsInBurst: 4 },
    { callCount: 400, minRunsInBurst: 1 },
  ])('of $callCount calls delays a job only while it lasts', async ({ callCount, minRunsInBurst }) => {
    const job = locker.job('report', every(3_000));
    const work = jest.fn();
    const rings = new Calls();
    const ringForTicks = async (count: number): Promise<void> => {
      for (let tick = 0; tick < count; tick++) {
        rings.add(() => job.ring(work));
        await advance(3_000);
      }
    };
    await advance(3_000 - (Date.now() % 3_000));
    new Calls().addMany(callCount, (key) => longCall(key, CALL_MS));
    await ringForTicks(6);
    expect(work.mock.calls.length).toBeGreaterThanOrEqual(minRunsInBurst);

    await ringForTicks(1);
    work.mockClear();
    await ringForTicks(3);
    expect(work).toHaveBeenCalledTimes(3);
    expect(rings.counts).toEqual({ served: 10 });
  });
});

describe('a burst of releases that takes longer than `operationTimeout`', () => {
  const LEASE_COUNT = 300;
  /** The server needs 3 s for the releases. */
  const BURST_MS = 3_500;
  let leases: Lease[];

  beforeEach(async () => {
    await start(100);
    leases = [];
    new Calls().addMany(LEASE_COUNT, async (key) => leases.push(await locker.acquire(key, { lease: '5m' })));
    await advance(BURST_MS);
    expect(leases).toHaveLength(LEASE_COUNT);
  });

  function releaseAll(): Calls {
    const releases = new Calls();
    for (const lease of leases) releases.add(() => lease.release());
    return releases;
  }

  async function expectFreeKeys(): Promise<void> {
    const other = new Locker(server.connect(), { heartbeat: false });
    const calls = new Calls();
    for (const { key } of leases) calls.add(() => other.acquire(key, { lease: '5m' }));
    await advance(WAIT_MS);
    expect(calls.counts).toEqual({ served: LEASE_COUNT });
  }

  it('sends each release once, and none times out', async () => {
    const send = jest.spyOn(server, 'serve');
    const releases = releaseAll();
    await advance(BURST_MS);
    expect(releases.counts).toEqual({ served: LEASE_COUNT });
    expect(send).toHaveBeenCalledTimes(LEASE_COUNT);
  });

  it('does not renew a lease that is released while its renewal waits', async () => {
    const lease = await settle(locker.acquire('brief', { lease: '6s' }));
    releaseAll();
    await advance(2_300);
    const renew = jest.spyOn(BackendClient.prototype, 'renew');
    const release = new Calls().add(() => lease.release());
    await advance(BURST_MS);
    expect(release.counts).toEqual({ served: 1 });
    expect(renew).not.toHaveBeenCalled();
  });

  it('does not renew a lease that is revoked while its renewal waits', async () => {
    const lease = (await settle(locker.acquire('revoked', { lease: '6s' }))) as HeldLease;
    releaseAll();
    await advance(2_300);
    const renew = jest.spyOn(BackendClient.prototype, 'renew');
    lease.revokeGracefully('stuck');
    await advance(BURST_MS);
    expect(renew).not.toHaveBeenCalled();
  });

  it('lets a new caller of a key follow its delayed release at once', async () => {
    const lease = await settle(locker.acquire('again'));
    releaseAll();
    const calls = new Calls().add(() => lease.release());
    await advance(10);
    calls.add(() => tryAcquire('again'));
    await advance(1_000);
    expect(calls.counts).toEqual({ served: 2 });
  });

  it('does not add the delay of a release to `minHold`', async () => {
    const lease = await settle(locker.acquire('kept', { minHold: '2s' }));
    releaseAll();
    const release = new Calls().add(() => lease.release());
    await advance(BURST_MS);
    expect(release.counts).toEqual({ served: 1 });
    const other = new Locker(server.connect(), { heartbeat: false });
    expect(await settle(other.tryAcquire('kept'))).toBeDefined();
  });

  it.each([0, 10_000])('is completed by a shutdown with `drain: %d`', async (drain) => {
    const releases = releaseAll();
    await advance(10);
    const closing = watch(locker.close({ drain }));
    await advance(BURST_MS);
    expect(closing.state).toBe('done');
    expect(releases.counts).toEqual({ served: LEASE_COUNT });
    await expectFreeKeys();
  });

  it('does not hold up a shutdown until the leases end if the server goes down', async () => {
    const releases = releaseAll();
    await advance(500);
    server.isSilent = true;
    const closing = watch(locker.close({ drain: 0 }));
    await advance(5 * TIMEOUT_MS);
    expect(closing.state).toBe('done');
    expect(releases.outcomes).toHaveLength(LEASE_COUNT);
  });
});

describe('a lease of 2 s', () => {
  beforeEach(() => start(400));

  it('is kept beside a burst of long calls', async () => {
    const leases = await holdLeases(20, { lease: '2s' });
    const calls = new Calls().addMany(1_500, (key) => longCall(key, 5_000));
    await advance(WAIT_MS + 5_000 + TIMEOUT_MS);
    expect(countLost(leases)).toBe(0);
    expect(calls.counts).toEqual({ served: 1_500 });
  });

  it('is kept although the releases that wait before its renewal take longer than the lease', async () => {
    const longLeases: Lease[] = [];
    new Calls().addMany(1_000, async (key) => longLeases.push(await locker.acquire(key, { lease: '5m' })));
    await advance(3_000);
    const leases = await holdLeases(1, { lease: '2s' });
    const releases = new Calls();
    for (const lease of longLeases) releases.add(() => lease.release());
    await advance(3_000);
    expect(countLost(leases)).toBe(0);
    expect(releases.counts).toEqual({ served: 1_000 });
  });
});

describe('an outage of 4 s', () => {
  it('costs none of 1,000 leases', async () => {
    await start(2_000);
    const leases = await holdLeases(1_000);
    // The outage begins just before the first renewals.
    await advance(1_800);
    server.isSilent = true;
    await advance(4_000);
    server.isSilent = false;
    await advance(7_000);
    expect(countLost(leases)).toBe(0);
  });
});

describe('a call that waits for admission', () => {
  beforeEach(() => start(400));

  it.each<[string, (key: string) => Promise<unknown>]>([
    ['tryAcquire()', tryAcquire],
    ['`wait: 0`', (key) => locker.using(key, { wait: 0 }, () => undefined)],
    ['a short `wait`', (key) => locker.using(key, { wait: 50 }, () => undefined)],
    ['a read lock', (key) => locker.using(key, { wait: 50, mode: 'shared' }, () => undefined)],
    ['a permit', (key) => locker.using(key, { wait: 50, permits: 2 }, () => undefined)],
  ])('with %s is served within one operation timeout, or gets a transient error then', async (_, call) => {
    new Calls().addMany(MIN_LIMIT, shortCall);
    const calls = new Calls().addMany(1_000, call);
    await advance(2 * TIMEOUT_MS);
    const { served = 0, ...failed } = calls.counts;
    expect(served).toBeGreaterThan(300);
    expect(failed).toEqual({ [OVERLOADED]: 1_000 - served });
    expect(calls.getDurations(OVERLOADED).min).toBeGreaterThanOrEqual(TIMEOUT_MS);
    expect(calls.getDurations(OVERLOADED).max).toBeLessThan(TIMEOUT_MS + 100);
  });

  it('with several keys is never reported as busy', async () => {
    const calls = new Calls().addMany(400, (key) =>
      locker.using([`${key} a`, `${key} b`], { wait: '1s' }, () => undefined),
    );
    await advance(WAIT_MS);
    expect(calls.outcomes).toHaveLength(400);
    expect(Object.keys(calls.counts).filter((result) => result !== OVERLOADED)).toEqual(['served']);
  });

  it('gets a free permit after its short `wait`, and times out only behind the holders', async () => {
    new Calls().addMany(100, shortCall);
    const calls = new Calls().addMany(3, () => locker.acquire('pool', { wait: 10, permits: 2 }));
    await advance(1_000);
    expect(calls.counts).toEqual({ served: 2, LOCK_TIMEOUT: 1 });
  });

  it.each([
    [0, 'LOCK_BUSY'],
    [10, 'LOCK_TIMEOUT'],
  ])('with `wait: %d` gets %s as soon as the backend reports a holder', async (wait, code) => {
    void new Locker(server.connect(), { heartbeat: false }).acquire('taken');
    await advance(100);
    new Calls().addMany(100, shortCall);
    const calls = new Calls().add(() => locker.acquire('taken', { wait }));
    await advance(1_000);
    expect(calls.counts).toEqual({ [code]: 1 });
  });

  it('keeps its signal, and then sends nothing', async () => {
    const controller = new AbortController();
    new Calls().addMany(200, shortCall);
    const calls = new Calls().add(() => locker.acquire('aborted', { signal: controller.signal }));
    await advance(10);
    controller.abort();
    await advance(0);
    expect(calls.counts).toEqual({ LOCK_ABORTED: 1 });
    await advance(3_000);
    expect(server.store.swaps.filter(({ id }) => id.includes('aborted'))).toEqual([]);
    expect(getEventListeners(controller.signal, 'abort')).toEqual([]);
    expect(locker.counts()).toEqual({ held: 0, waiting: 0 });
  });

  it('is served if it arrives just as the only other caller of its key aborts', async () => {
    const controller = new AbortController();
    new Calls().addMany(200, shortCall);
    const calls = new Calls().add(() => locker.acquire('key', { signal: controller.signal }));
    controller.abort();
    calls.add(() => shortCall('key'));
    await advance(3_000);
    expect(calls.counts).toEqual({ LOCK_ABORTED: 1, served: 1 });
  });

  it('does not wait for callers that are queued behind holders', async () => {
    const other = new Locker(server.connect(), { heartbeat: false });
    const keys = Array.from({ length: MIN_LIMIT }, (_, i) => `taken ${String(i)}`);
    for (const key of keys) void other.acquire(key);
    await advance(500);
    for (const key of keys) watch(locker.acquire(key));
    const calls = new Calls().addMany(1, shortCall);
    await advance(1_000);
    expect(calls.counts).toEqual({ served: 1 });
  });

  it('does not count the time in which this process is blocked', async () => {
    const calls = new Calls().addMany(100, tryAcquire);
    const realNow = performance.now.bind(performance);
    jest.spyOn(performance, 'now').mockImplementation(() => realNow() + 3_000);
    await advance(3_000);
    expect(calls.counts).toEqual({ served: 100 });
  });

  it('ends with the shutdown', async () => {
    const calls = new Calls().addMany(2_000, shortCall);
    await advance(100);
    const closing = watch(locker.close());
    await advance(1_000);
    expect(closing.state).toBe('done');
    expect(calls.outcomes).toHaveLength(2_000);
    expect(calls.counts['LOCK_SHUTDOWN']).toBeGreaterThan(1_800);
  });

  it.each([0, 100])('learns of an outage long before its `wait` ends, with %d held leases', async (heldCount) => {
    await holdLeases(heldCount);
    server.isSilent = true;
    await advance(3_000);
    const calls = new Calls().addMany(500, shortCall);
    await advance(2 * TIMEOUT_MS + 500);
    // One call may be the probe, whose request has its own timeout.
    expect(calls.outcomes.length).toBeGreaterThanOrEqual(499);
    await advance(TIMEOUT_MS);
    expect(calls.outcomes).toHaveLength(500);
    expect(calls.counts[OVERLOADED]).toBeGreaterThan(400);
    expect(calls.getDurations(OVERLOADED).min).toBeGreaterThanOrEqual(TIMEOUT_MS);

    server.isSilent = false;
    await advance(10_000);
    const laterCalls = new Calls().addMany(100, shortCall);
    await advance(1_000);
    expect(laterCalls.counts).toEqual({ served: 100 });
  });
});

describe('a fast server that is 100 ms away', () => {
  const ROUND_TRIP_MS = 100;
  const MAX_DELAY_MS = 1_000;

  beforeEach(() => start(10_000, {}, ROUND_TRIP_MS));

  it('keeps 2,000 leases, and serves other calls meanwhile', async () => {
    const leases = await holdLeases(2_000);
    const calls = await new Calls().addEvenly(50, 11, shortCall);
    await advance(1_500);
    expect(countLost(leases)).toBe(0);
    expect(calls.counts).toEqual({ served: 550 });
    expect(calls.getDurations('served').max).toBeLessThan(2 * ROUND_TRIP_MS + MAX_DELAY_MS);
  });

  it.each([ROUND_TRIP_MS, 4 * ROUND_TRIP_MS])('serves 500 calls a second with requests of %d ms', async (ms) => {
    server.roundTripMs = ms;
    const calls = await new Calls().addEvenly(500, 5, shortCall);
    await advance(3_000);
    expect(calls.counts).toEqual({ served: 2_500 });
    expect(calls.getDurations('served').max).toBeLessThan(2 * ms + MAX_DELAY_MS);
  });

  it('serves 1,000 tryAcquire() at once', async () => {
    const calls = new Calls().addMany(1_000, tryAcquire);
    await advance(ROUND_TRIP_MS + MAX_DELAY_MS);
    expect(calls.counts).toEqual({ served: 1_000 });
  });
});

describe('a fast server that moves far away', () => {
  it('serves new calls although renewals always fill the smallest limit', async () => {
    await start(10_000);
    const holders = await new Calls().addEvenly(200, 3.4, (key) => locker.acquire(key));
    expect(holders.counts).toEqual({ served: 680 });
    server.roundTripMs = 250;
    await advance(1_000);

    const calls = await new Calls().addEvenly(50, 3, tryAcquire);
    await advance(TIMEOUT_MS + 500);
    expect(calls.counts).toEqual({ served: 150 });
  });

  it('keeps 1,000 leases at a round trip of 400 ms, and serves other calls meanwhile', async () => {
    await start(10_000);
    const leases: Lease[] = [];
    await new Calls().addEvenly(250, 4, async (key) => leases.push(await locker.acquire(key)));
    server.roundTripMs = 400;

    const calls = await new Calls().addEvenly(50, 11, tryAcquire);
    await advance(TIMEOUT_MS + 500);
    expect(leases).toHaveLength(1_000);
    expect(countLost(leases)).toBe(0);
    expect(calls.counts).toEqual({ served: 550 });
  });

  it('serves 50 calls a second although a request takes over a third of `operationTimeout`', async () => {
    await start(10_000);
    server.roundTripMs = 720;
    const calls = await new Calls().addEvenly(50, 6, (key) => locker.using(key, { wait: '1s' }, () => undefined));
    await advance(2 * TIMEOUT_MS);
    expect(calls.counts).toEqual({ served: 300 });
  });

  it('gets 1,000 releases within two round trips', async () => {
    await start(10_000);
    const leases = await holdLeases(1_000);
    server.roundTripMs = 300;
    const releases = new Calls();
    for (const lease of leases) releases.add(() => lease.release());
    await advance(2 * 300 + 150);
    expect(releases.counts).toEqual({ served: 1_000 });
  });

  it('gets all releases of a shutdown at once', async () => {
    await start(10_000);
    await holdLeases(500);
    server.roundTripMs = 300;
    const closing = watch(locker.close({ drain: 0 }));
    await advance(2 * 300);
    expect(closing.state).toBe('done');
  });
});

describe('a server with a shard that hangs', () => {
  it('serves the keys of its other shards', async () => {
    await start(10_000);
    server.silentShard = 'silent';
    const healthy = new Calls();
    for (let step = 0; step < 60; step++) {
      new Calls().addMany(3, (key) => shortCall(`silent ${key}`));
      healthy.addMany(7, shortCall);
      await advance(100);
    }
    await advance(2 * TIMEOUT_MS);
    expect(healthy.counts).toEqual({ served: 420 });
    expect(healthy.getDurations('served').max).toBeLessThan(TIMEOUT_MS);
  });

  it('does not keep a release waiting behind the requests that hang, even if no call follows', async () => {
    await start(10_000);
    const [lease] = await holdLeases(1);
    server.silentShard = 'silent';
    new Calls().addMany(40, (key) => shortCall(`silent ${key}`));
    await advance(0);
    const release = watch(lease!.release());
    await advance(300);
    expect(release.state).toBe('done');
    await advance(WAIT_MS + TIMEOUT_MS);
  });

  it('serves them without delay if more requests hang than the limit allows', async () => {
    await start(10_000);
    server.silentShard = 'silent';
    new Calls().addMany(60, (key) => shortCall(`silent ${key}`));
    await advance(200);
    const healthy = await new Calls().addEvenly(50, 3, (key) => locker.using(key, { wait: '1s' }, () => undefined));
    await advance(2 * TIMEOUT_MS);
    expect(healthy.counts).toEqual({ served: 150 });
    expect(healthy.getDurations('served').max).toBeLessThan(100);
  });
});

describe('leases that renew together, after an idle server has become slow to reach', () => {
  it('leave room for other calls if a request takes over half of `operationTimeout`', async () => {
    await start(10_000);
    const leases = await holdLeases(150);
    server.roundTripMs = 1_100;
    const calls = new Calls();
    for (let count = 0; count < 50; count++) {
      calls.add(() => shortCall(`beside ${String(count)}`));
      await advance(200);
    }
    await advance(WAIT_MS);
    expect(countLost(leases)).toBe(0);
    expect(calls.counts).toEqual({ served: 50 });
  });

  it('survive a stall of 4.5 s that begins a second after their renewals were due', async () => {
    await start(10_000);
    const leases = await holdLeases(1_000);
    server.roundTripMs = 300;
    await advance(3_100);
    server.stall(4_500);
    await advance(9_000);
    expect(countLost(leases)).toBe(0);
  });
});
