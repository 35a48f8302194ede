/* These tests send bursts to an IMITATION of a server with a limited rate, in virtual time. */
import { getEventListeners } from 'node:events';
import { jest } from '@jest/globals';
import { compareAndSwapBackend } from '../../../../lib/backends/compare-and-swap/index.js';
import {
  every,
  type Lease,
  type LockBackend,
  type LockError,
  Locker,
  type LockerOptions,
} from '../../../../lib/core/index.js';
import { ImitationStore } from '../../../support/imitation-store.js';
import { createSeededRandom } from '../../../support/random.js';
import { Fixture, watch } from '../../core/support/fixture.js';
import { delayReply } from '../../core/support/faulty-backend.js';
import { advance, delay, useVirtualTime } from './fixtures.js';

const MIN_LIMIT = 32;
const TIMEOUT_MS = 2_000;
const WAIT_MS = 15_000;
const OVERLOADED = 'LOCK_BACKEND, transient, not-applied';

/** Serves its requests one after another, including those whose sender has given up. */
class ImitationServer {
  readonly store = new ImitationStore();
  roundTripMs = 2;
  isSilent = false;
  /** The records whose ID has this text are on a shard that does not reply. */
  silentShard: string | undefined;
  #freeAt = 0;

  constructor(private readonly requestsPerSecond: number) {}

  connect(): LockBackend {
    return compareAndSwapBackend({
      name: 'imitation',
      read: (id) => this.#route(id, () => this.store.read(id)),
      swap: (request) => this.#route(request.id, () => this.store.swap(request)),
    });
  }

  #route<T>(id: string, request: () => T): Promise<T> {
    const isOnSilentShard = this.silentShard !== undefined && id.includes(this.silentShard);
    return isOnSilentShard ? new Promise(() => undefined) : this.serve(request);
  }

  async serve<T>(request: () => T): Promise<T> {
    if (this.isSilent) return await new Promise(() => undefined);
    const now = performance.now();
    this.#freeAt = Math.max(this.#freeAt, now) + 1_000 / this.requestsPerSecond;
    // Requests that end in the same 2 ms share a timer, because each step of virtual time takes real time.
    await waitUntil(2 * Math.ceil((this.#freeAt + this.roundTripMs) / 2));
    return request();
  }
}

const timers = new Map<number, Promise<void>>();

function waitUntil(at: number): Promise<void> {
  const timer = timers.get(at) ?? delay(at - performance.now());
  timers.set(at, timer);
  return timer;
}

interface Outcome {
  /** `served`, or a description of the error. */
  readonly result: string;
  readonly tookMs: number;
}

/** Records how calls end. */
class Calls {
  readonly outcomes: Outcome[] = [];

  add(call: () => Promise<unknown>): this {
    const startedAt = performance.now();
    const record = (result: string): number => this.outcomes.push({ result, tookMs: performance.now() - startedAt });
    call().then(
      () => record('served'),
      (error: unknown) => record(describeError(error)),
    );
    return this;
  }

  addMany(count: number, call: (key: string) => Promise<unknown>): this {
    for (let i = 0; i < count; i++) this.add(() => call(`key ${String(++keyCount)}`));
    return this;
  }

  async addEvenly(perSecond: number, seconds: number, call: (key: string) => Promise<unknown>): Promise<this> {
    for (let step = 0; step < seconds * 50; step++) {
      this.addMany(perSecond / 50, call);
      await advance(20);
    }
    return this;
  }

  get counts(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const { result } of this.outcomes) counts[result] = (counts[result] ?? 0) + 1;
    return counts;
  }

  getDurations(result: string): { readonly min: number; readonly max: number } {
    const durations = this.outcomes.filter((outcome) => outcome.result === result).map(({ tookMs }) => tookMs);
    return { min: Math.min(...durations), max: Math.max(...durations) };
  }
}

function describeError(error: unknown): string {
  const { code, transient, outcome } = error as LockError & { transient?: boolean; outcome?: string };
  return [code, transient && 'transient', outcome].filter(Boolean).join(', ');
}

let keyCount = 0;
let server: ImitationServer;
let locker: Locker;

useVirtualTime();
jest.setTimeout(120_000);

beforeEach(() => {
  timers.clear();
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
});
