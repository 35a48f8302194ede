import { toCache } from '../application/to-cache.js';
import { CACHED_VALUE, HOUR_MS, KEYS, MINUTE_MS } from '../scenario.js';
import type { GetRestored } from '../use-fixture.js';

export function testCache(getRestored: GetRestored): void {
  it('returns cached values, including null, for as long as they are fresh', async () => {
    const { locker, cache } = getRestored();
    const read = (key: string, fresh: number) => locker.refresh(toCache(cache), key, { fresh, stale: 0 }, () => 'new');

    await expect(read(KEYS.cachedValue, HOUR_MS)).resolves.toEqual(CACHED_VALUE);
    await expect(read(KEYS.cachedNull, HOUR_MS)).resolves.toBeNull();
    await expect(read(KEYS.cachedValue, MINUTE_MS)).resolves.toBe('new');
  });
}

export function testGeneration(getRestored: GetRestored): void {
  it('does not return a value that was loaded before its invalidation', async () => {
    const { locker, cache } = getRestored();
    const reading = locker.refresh(toCache(cache), KEYS.invalidatedValue, { fresh: HOUR_MS }, () => 'new');

    await expect(reading).resolves.toBe('new');
  });
}
