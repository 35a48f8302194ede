import 'reflect-metadata';
import { jest } from '@jest/globals';
import type * as Package from '../../../lib/index.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';

describe('a key that ends with a suffix of this package', () => {
  const warnings = captureWarnings();
  const work = (): string => 'ran';
  const FRESH = { fresh: '1h' } as const;
  let locker: Package.Locker;
  let cache: FakeCache;

  beforeEach(async () => {
    // Each warning is emitted once per process.
    jest.resetModules();
    const { Locker, systemClock } = await import('../../../lib/core/index.js');
    const { memory } = await import('../../../lib/backends/memory/index.js');
    locker = new Locker(memory());
    cache = new FakeCache(systemClock);
  });
  afterEach(() => locker.close());

  it("is loaded without the cache if it names another value's metadata", async () => {
    await locker.refresh(cache, 'rates:EUR', FRESH, () => 'EUR');
    const metadata = await cache.get('rates:EUR#date');
    for (const value of ['first', 'second'])
      expect(await locker.refresh(cache, 'rates:EUR#date', { ...FRESH, stale: '1h' }, () => value)).toBe(value);
    expect(await cache.get('rates:EUR#date')).toBe(metadata);
    expect(warnings).toEqual([
      expect.stringMatching(/^NESTJS_LOCKED_CACHE The cache key "rates:EUR#date" ends with `#date`/),
    ]);
  });

  it('lets its caller abort without the cache', async () => {
    const aborted = locker.refresh(cache, 'a#date', { ...FRESH, signal: AbortSignal.abort() }, work);
    await expect(aborted).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
  });

  it('causes a warning in once() if it names the record of a claim, which stays', async () => {
    await locker.claim('doc', { owner: 'tab 1', ttl: '1h' });
    await expect(locker.once('doc#claim', work)).rejects.toThrow('is invalid');
    expect(await locker.getClaim('doc')).toMatchObject({ owner: 'tab 1' });
    expect(warnings).toEqual([expect.stringContaining('"doc#claim" ends with `#claim`')]);
  });

  describe.each(['#claim', '#ticks', '#job-facts', '#refresh'])('such as %s', (suffix) => {
    it.each<[string, (key: string) => Promise<unknown>]>([
      ['using()', (key) => locker.using(key, work)],
      ['a call with several keys', (key) => locker.using(['a', key], work)],
      [
        'runWithSettings(), which the decorators call',
        async (key) => {
          const { prepareSettings, runWithSettings } = await import('../../../lib/core/prepared-calls.js');
          return await runWithSettings(locker, key, prepareSettings(locker), work);
        },
      ],
      ['acquire()', async (key) => await (await locker.acquire(key)).release()],
      ['once()', (key) => locker.once(key, work)],
    ])('causes one warning in %s, and the call continues', async (_, call) => {
      for (const id of [1, 2]) await call(`order:${id}${suffix}`);
      expect(warnings).toEqual([
        expect.stringContaining(`NESTJS_LOCKED_KEY The lock key "order:1${suffix}" ends with \`${suffix}\``),
      ]);
    });

    it('causes no warning where it cannot collide', async () => {
      await locker.using([`a${suffix}:b`, 'a#date'], work);
      await locker.claim(`b${suffix}`, { owner: 'tab 1', ttl: '1m' });
      await locker.refresh(cache, `c${suffix}`, FRESH, work);
      expect([cache.written, warnings]).toEqual([[`c${suffix}`], []]);
    });
  });
});
