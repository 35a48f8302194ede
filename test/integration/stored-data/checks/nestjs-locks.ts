import { withLockedStore } from '../application/with-locked-store.js';
import { HOUR_MS, KEYS, OWNER } from '../scenario.js';
import type { GetRestored } from '../use-fixture.js';

export function testNestjsLockToken(getRestored: GetRestored): void {
  it('gives the next holder of a lock of @nestjs/locks the next token', async () => {
    const { locksUrl, results } = getRestored();

    await withLockedStore(locksUrl, async (store) => {
      await expect(store.release(KEYS.nestjsLock, OWNER)).resolves.toBe(true);
      await expect(store.acquire(KEYS.nestjsLock, 'rival', HOUR_MS)).resolves.toEqual({
        acquired: true,
        fencingToken: results.nestjsLockToken! + 1,
      });
    });
  });
}

export function testNestjsLock(getRestored: GetRestored): void {
  it('keeps the holder of a lock of @nestjs/locks', async () => {
    await withLockedStore(getRestored().locksUrl, async (store) => {
      await expect(store.acquire(KEYS.nestjsLock, 'rival', HOUR_MS)).resolves.toEqual({ acquired: false });
      await expect(store.renew(KEYS.nestjsLock, OWNER, HOUR_MS)).resolves.toBe(true);
    });
  });
}
