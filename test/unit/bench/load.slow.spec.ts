import { listArrivals } from '../../../bench/load/arrivals.js';
import { listHandoffs, listHolds, listIdealWaits, summariseRequests } from '../../../bench/load/load-metrics.js';
import { type RequestRecord, runRequests } from '../../../bench/load/requests.js';
import type { LockAdapter } from '../../../bench/support/adapter.js';
import { countOverlaps } from '../../../bench/support/grant-metrics.js';
import { monotonicMs } from '../../../bench/support/monotonic.js';

const LOAD = { processes: 8, rate: 120, ms: 600_000, seed: 1 };

const mean = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0) / values.length;

function held(arrived: number, granted: number, released: number): RequestRecord {
  return { arrived, called: arrived, hold: { granted, released } };
}

describe('the arrivals', () => {
  it('depend only on the seed', () => {
    const load = { ...LOAD, ms: 1_000 };
    expect(listArrivals(load)).toEqual(listArrivals(load));
    expect(listArrivals(load)).not.toEqual(listArrivals({ ...load, seed: 2 }));
  });

  it('have exponential gaps at the given rate', () => {
    const gaps = listArrivals(LOAD).map(({ at }, i, all) => at - (all[i - 1]?.at ?? 0));
    expect(gaps.length / (120 * 600)).toBeCloseTo(1, 1);
    expect(mean(gaps.map((gap) => Number(gap > 1000 / 120)))).toBeCloseTo(1 / Math.E, 2);
  });

  it('are spread evenly over the processes', () => {
    const arrivals = listArrivals(LOAD);
    for (let index = 0; index < 8; index++)
      expect(mean(arrivals.map(({ process }) => Number(process === index)))).toBeCloseTo(1 / 8, 2);
  });
});

describe('the physical limit', () => {
  it.each([
    ['nobody waits for a free key', [0, 5, 20], [5, 5, 5], [0, 0, 0]],
    ['a burst waits for all earlier holds', [0, 0, 1], [5, 7, 5], [0, 5, 11]],
    ['idle time does not shorten later waits', [0, 100, 101], [5, 5, 5], [0, 0, 4]],
  ])('%s', (_, arrivals, holds, waits) => {
    expect(listIdealWaits(arrivals.map((arrived, i) => ({ arrived, holdMs: holds[i] ?? NaN })))).toEqual(waits);
  });

  it('has the mean wait of an M/D/1 queue', () => {
    const waits = listIdealWaits(listArrivals(LOAD).map(({ at }) => ({ arrived: at, holdMs: 5 })));
    const utilisation = 0.6;
    expect(mean(waits) / ((utilisation * 5) / (2 * (1 - utilisation)))).toBeCloseTo(1, 1);
  });
});

describe('the metrics', () => {
  const options = { from: 0, holdMs: 5, waitMs: 15_000 };

  it('count a handoff only to a caller that waited in another process', () => {
    const logs = [
      [held(0, 0, 5), held(1, 6, 11), held(30, 31, 36)],
      [held(2, 14, 19), held(32, 40, 45)],
    ];
    expect(listHandoffs(logs, 0)).toEqual([3, 4]);
    expect(listHandoffs(logs, 10)).toEqual([4]);
  });

  it('find holds that overlap, within a process and between processes', () => {
    expect(countOverlaps(listHolds([[held(0, 5, 10)], [held(0, 0, 5)]]))).toBe(0);
    expect(countOverlaps(listHolds([[held(0, 0, 20), held(0, 1, 2)], [held(0, 10, 15)]]))).toBe(2);
  });

  it('omit the waits of the warm-up, but keep its measured holds in the limit', () => {
    const logs = [[{ ...held(10, 62, 67), called: 11 }], [held(0, 53, 60), held(-100, 0, 50)]];
    expect(summariseRequests(logs, { ...options, from: 10 })).toEqual({
      'wait p99 ms': 52,
      'limit p99 ms': 0,
      'wait p50 ms': 52,
      'limit p50 ms': 0,
      'timer delay p50 ms': 1,
      'handoff p50 ms': 2,
      'failed calls': 0,
    });
    const behindWarmUp = [[held(10, 31, 36)], [held(0, 0, 30)]];
    expect(summariseRequests(behindWarmUp, { ...options, from: 10 })).toMatchObject({ 'limit p50 ms': 20 });
  });

  it('count a request that did not get the lock as a full wait, and keep it in the limit', () => {
    const logs = [[{ arrived: 0, called: 0, failure: 'Error: refused' }, held(1, 1, 6), held(20, 20, 25)]];
    expect(summariseRequests(logs, options)).toMatchObject({
      'wait p99 ms': 15_000,
      'wait p50 ms': 0,
      'limit p99 ms': 4,
      'failed calls': 1,
    });
  });
});

describe('the requests, with an imitation of a lock', () => {
  function run(acquire: LockAdapter['acquire'], offsetsMs: readonly number[]): Promise<RequestRecord[]> {
    const now = monotonicMs();
    const arrivals = offsetsMs.map((offset) => now + offset);
    return runRequests({ acquire, close: () => Promise.resolve() }, arrivals, { key: 'key', holdMs: 1 });
  }

  it('do not wait for earlier requests, and never start early', async () => {
    const offsetsMs = Array.from({ length: 20 }, (_, i) => i * 1.9);
    const grants: (() => void)[] = [];
    const records = await run(async () => {
      await new Promise<void>((resolve) => {
        if (grants.push(resolve) === offsetsMs.length) for (const grant of grants) grant();
      });
      return () => Promise.resolve(true);
    }, offsetsMs);
    expect(records.filter(({ hold }) => hold)).toHaveLength(20);
    expect(records.filter(({ arrived, called, failure }) => called < arrived || failure)).toEqual([]);
  });

  it.each<[string, LockAdapter['acquire'], string, boolean]>([
    ['a timeout', () => Promise.resolve(undefined), 'timed out', false],
    ['a failed acquire', () => Promise.reject(new Error('refused')), 'refused', false],
    ['an expired lease', () => Promise.resolve(() => Promise.resolve(false)), 'expired', true],
    ['a failed release', () => Promise.resolve(() => Promise.reject(new Error('reset'))), 'reset', true],
  ])('record %s', async (_, acquire, failure, wasHeld) => {
    const [record] = await run(acquire, [0]);
    expect(record?.failure).toContain(failure);
    expect(record?.hold !== undefined).toBe(wasHeld);
  });
});
