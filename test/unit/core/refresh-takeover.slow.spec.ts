import { Locker } from '../../../lib/core/index.js';
import type { Clock } from '../../../lib/core/time/clock.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { FaultyBackend, pause } from '../../support/core/faulty-backend.js';
import { Fixture, gate, LEASE, watch } from '../../support/core/fixture.js';

const warnings = captureWarnings();
const TIMES = { fresh: '5m', wait: '1m' } as const;
const STEPS_BEFORE_LOAD = ['grant', 'read', 'flag'] as const;
type Step = (typeof STEPS_BEFORE_LOAD)[number] | 'load' | 'value' | 'timestamp' | 'release';

describe('refresh() in a process that waits for another one', () => {
  let fixture: Fixture;
  let cache: FakeCache;
  let others: Locker[];
  let loads: number;

  beforeEach(() => {
    fixture = new Fixture();
    cache = new FakeCache(fixture.clock);
    others = Array.from({ length: 4 }, () => fixture.createLocker());
    loads = 0;
  });

  const load = async (ms = 200): Promise<string> => {
    const value = `value ${++loads}`;
    await pause(fixture.clock, ms);
    return value;
  };
  const refreshInOthers = () =>
    watch(Promise.all(others.map((other) => other.refresh(cache, 'rates', TIMES, () => load()))));

  /** Imitates a process that freezes once `step` has taken effect: its timers and its replies wait for `resume()`. */
  async function startHolder(step: Step) {
    const resumed = gate();
    let isFrozen = false;
    const reach = async <T>(reached: Step | undefined, result: T): Promise<T> => {
      isFrozen ||= reached === step;
      if (isFrozen) await resumed.opened;
      return result;
    };
    const clock: Clock = {
      mono: () => fixture.clock.mono(),
      wall: () => fixture.clock.wall(),
      setTimer: (callback, ms) =>
        fixture.clock.setTimer(() => void reach(undefined, callback).then((run) => run()), ms),
    };
    const backend = new FaultyBackend(clock, fixture.real);
    backend.always.acquire = async (apply) => await reach('grant', await apply());
    backend.always.release = async (apply) => await (await reach('release', apply))();
    const view = {
      get: async (key: string) => await reach(backend.count('acquire') > 0 ? 'read' : undefined, await cache.get(key)),
      set: async (key: string, value: unknown, ttlMs?: number) => {
        const written = key === 'rates' ? 'value' : String(value).includes('isLoading') ? 'flag' : 'timestamp';
        await cache.set(key, value, ttlMs);
        await reach(written, undefined);
      },
    };
    const locker = new Locker(backend, { clock });
    const call = watch(locker.refresh(view, 'rates', TIMES, () => reach('load', `value ${++loads}`)));
    await fixture.settle();
    expect(isFrozen).toBe(true);
    return { call, resume: () => resumed.open() };
  }

  describe.each([0, LEASE.ms - 100])('and arrives %d ms after the grant', (delayMs) => {
    it.each<[Step, number]>([
      ['grant', 1],
      ['read', 1],
      ['flag', 1],
      ['load', 2],
      // A value without its timestamp is outdated for a caller that has not seen it appear.
      ['value', 2],
      ['timestamp', 1],
      ['release', 1],
    ])('takes over alone if the holder dies at its %s', async (step, total) => {
      await startHolder(step);
      await fixture.clock.advance(delayMs);
      const calls = refreshInOthers();
      await fixture.clock.advance(LEASE.ms + 1_000);
      expect([calls.value, loads, warnings]).toEqual([Array(4).fill(`value ${total}`), total, []]);
    });
  });

  describe.each([5_000, 7_000, 10_100, 30_000])('if the holder freezes for %d ms', (frozenMs) => {
    it.each(STEPS_BEFORE_LOAD)('at its %s, the value is loaded once', async (step) => {
      const holder = await startHolder(step);
      const calls = refreshInOthers();
      await fixture.clock.advance(frozenMs);
      holder.resume();
      await fixture.clock.advance(LEASE.ms);
      expect([holder.call.value, calls.value]).toEqual(['value 1', Array(4).fill('value 1')]);
      expect([await fixture.locker.refresh(cache, 'rates', TIMES, () => 'late'), loads, warnings]).toEqual([
        'value 1',
        1,
        [],
      ]);
    });
  });

  it('takes over alone each time a holder dies', async () => {
    for (let round = 1; round <= 3; round++) {
      cache.delete('rates', 'rates#date');
      await startHolder('read');
      const calls = refreshInOthers();
      await fixture.clock.advance(LEASE.ms + 1_000);
      expect([calls.state, loads, warnings]).toEqual(['done', round, []]);
    }
  });

  it.each([200, 4_200, 6_000, 9_000, 25_000])('detects an unshared cache after a load of %d ms', async (loadMs) => {
    const refresh = (locker: Locker) =>
      locker.refresh(new FakeCache(fixture.clock), 'rates', TIMES, () => load(loadMs));
    const calls = watch(Promise.all(others.map(refresh)));
    await fixture.clock.advance(loadMs + 1);
    // Each handoff takes a turn of the event loop, but no time.
    await fixture.settle();
    expect([loads, warnings]).toEqual([4, Array(3).fill(expect.stringContaining("not in this process's cache"))]);
    await fixture.clock.advance(loadMs);
    expect(calls.state).toBe('done');
  });

  it('does not ask the backend about a holder that loads quickly', async () => {
    others.push(fixture.locker);
    const calls = refreshInOthers();
    await fixture.clock.advance(LEASE.ms);
    expect([calls.state, fixture.backend.count('inspect')]).toEqual(['done', 0]);
  });
});
