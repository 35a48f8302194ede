// Each simulation of fake locks against jobs, `once()`, leaders and claims. None may hang without a message.
import { once } from 'node:events';
import { jest } from '@jest/globals';
import { Cron } from '@nestjs/schedule';
import { Locked } from 'nestjs-locked';
import { bindLocks, type FakeLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { captureWarnings } from '../../support/capture-warnings.js';
import { watch } from '../../support/core/fixture.js';

const MINUTE = 60_000;
const KEY = 'shop:settle';
const warnings = captureWarnings();
const advance = (ms = 0): Promise<void> => jest.advanceTimersByTimeAsync(ms);

let fake: FakeLocks;
let settlement: Settlement;
let runs: number;

class Settlement {
  @Cron('0 3 * * *', { timeZone: 'UTC' })
  @Locked('settle', { once: 'tick', namespace: 'shop' })
  settle(): Promise<void> {
    runs++;
    return Promise.resolve();
  }
}

const CALLS = {
  'a job': () => settlement.settle(),
  'runJob()': () => fake.locks.runJob(KEY),
  'runJob() with `wait`': () => fake.locks.runJob(KEY, { wait: '10m' }),
  'once()': (signal?: AbortSignal) => fake.locks.once(KEY, { signal }, () => runs++),
  'a leader': (signal?: AbortSignal) =>
    fake.locks.lead(KEY, { signal }, async (lease) => {
      runs++;
      await once(lease.signal, 'abort');
    }),
};

beforeEach(() => {
  jest.useFakeTimers({ now: Date.UTC(2030, 0, 1, 12), doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
  fake = provideFakeLocks();
  settlement = bindLocks(new Settlement(), fake);
  runs = 0;
});
afterEach(() => void jest.useRealTimers());

it.each([
  ['busy', 'a job', /Settlement\.settle waits .* call fake\.timeout\(\)/],
  ['busy', 'runJob()', /Settlement\.settle waits .* call fake\.timeout\(\)/],
  ['busy', 'runJob() with `wait`', /Settlement\.settle waits/],
  ['busy', 'once()', /once\(\) waits/],
  ['timeout', 'once()', /once\(\) waits/],
  ['busy', 'a leader', /A leader election waits/],
  ['timeout', 'a leader', /A leader election waits/],
] as const)('after %s(), %s warns at once, and waits until free()', async (simulation, call, message) => {
  fake[simulation](KEY);
  const result = watch<unknown>(CALLS[call]());
  await advance();
  expect(warnings).toEqual([expect.stringMatching(message)]);
  expect(warnings[0]).toMatch(/^NESTJS_LOCKED_TESTING .*fake\.free\("shop:settle"\)/);

  await advance(MINUTE);
  expect([result.state, runs, warnings.length]).toEqual(['pending', 0, 1]);
  fake.free(KEY);
  await advance();
  expect(runs).toBe(1);
});

it.each(['once()', 'a leader'] as const)('the signal ends the wait of %s', async (call) => {
  const stop = new AbortController();
  fake.busy(KEY);
  const result = watch<unknown>(CALLS[call](stop.signal));
  await advance();
  stop.abort();
  await advance();
  expect(result.state).not.toBe('pending');
  expect(runs).toBe(0);
});

it('warns if the key becomes busy while a job waits for a real holder', async () => {
  const lease = await fake.locks.acquire(KEY);
  watch(settlement.settle());
  await advance();
  expect(warnings).toEqual([]);
  fake.busy(KEY);
  await lease.release();
  await advance();
  expect(warnings).toHaveLength(1);
});

it('does not warn about a call that does not wait, or about work that is done', async () => {
  await settlement.settle();
  fake.busy(KEY);
  await settlement.settle();
  const result = watch(fake.locks.runJob(KEY, { wait: 0 }));
  await advance(MINUTE);
  expect(result.error).toMatchObject({ code: 'LOCK_BUSY' });
  expect(warnings).toEqual([]);
});

describe('after pauseJob()', () => {
  beforeEach(() => fake.locks.pauseJob(KEY, { reason: 'A migration' }));

  it('a job returns without running, and runs once after resumeJob()', async () => {
    await settlement.settle();
    expect(runs).toBe(0);
    expect((await fake.locks.jobStatus(KEY)).paused?.reason).toBe('A migration');

    await fake.locks.resumeJob(KEY);
    await advance();
    expect(runs).toBe(1);
    await settlement.settle();
    expect([runs, warnings]).toEqual([1, []]);
  });

  it('runJob() still runs the job', async () => {
    await fake.locks.runJob(KEY);

    expect(runs).toBe(1);
  });
});

describe('after timeout()', () => {
  beforeEach(() => fake.timeout(KEY));

  it('a job returns without running, and its tick stays open', async () => {
    const result = watch(settlement.settle());
    await advance();
    expect(result.state).toBe('done');
    fake.free(KEY);
    await advance(MINUTE);
    expect(runs).toBe(0);
    await settlement.settle();
    expect([runs, warnings]).toEqual([1, []]);
  });

  it.each([
    [{}, 'LOCK_TIMEOUT'],
    [{ wait: 5_000 }, 'LOCK_TIMEOUT'],
    [{ wait: 0 }, 'LOCK_BUSY'],
  ])('runJob() with %j throws %s at once', async (options, code) => {
    const result = watch(fake.locks.runJob(KEY, options));
    await advance();
    expect(result.error).toMatchObject({ code });
    expect([runs, warnings]).toEqual([0, []]);
  });

  it('a job of scheduleJob() neither runs its ticks nor catches up on them', async () => {
    const schedule = () => fake.locks.scheduleJob(KEY, { cron: '* * * * *', catchUp: '1h' }, () => runs++);
    schedule();
    await advance(2.5 * MINUTE);
    schedule();
    await advance();
    fake.free(KEY);
    await advance();
    expect(runs).toBe(0);
    await advance(MINUTE);
    expect([runs, warnings]).toEqual([1, []]);
  });
});

it.each(['a job', 'runJob()', 'once()', 'a leader'] as const)('loseDuring() does not affect %s', async (call) => {
  fake.loseDuring(KEY);
  const result = watch<unknown>(CALLS[call]());
  await advance(MINUTE);
  expect([result.state, runs, warnings]).toEqual([call === 'a leader' ? 'pending' : 'done', 1, []]);
});

it.each(['busy', 'timeout', 'loseDuring'] as const)('%s() does not affect a claim', async (simulation) => {
  fake[simulation](KEY);
  await fake.locks.claim(KEY, { owner: 'editor', ttl: '1m' });
  expect(await fake.locks.releaseClaim(KEY, 'editor')).toBe(true);
  expect(warnings).toEqual([]);
});
