import { StaleTokenError } from 'nestjs-locked/core';
import { commitFenced } from '../application/fenced-database.js';
import { KEYS } from '../scenario.js';
import type { GetRestored } from '../use-fixture.js';

export function testLockToken(getRestored: GetRestored): void {
  it('grants a token above the last one of a released key', async () => {
    const { locker, results } = getRestored();

    const token = await locker.using(KEYS.released, { wait: 0 }, (lease) => lease.token);

    expect(token).toBeGreaterThan(BigInt(results.lastToken));
  });
}

export function testLiveLease(getRestored: GetRestored): void {
  it('refuses a key whose lease has not expired', async () => {
    await expect(getRestored().locker.tryAcquire(KEYS.crashedHolder)).resolves.toBeUndefined();
  });
}

export function testLocks(getRestored: GetRestored): void {
  it('takes over the key of a crashed holder', async () => {
    const { locker, results } = getRestored();

    const token = await locker.using(KEYS.crashedHolder, { wait: 0 }, (lease) => lease.token);

    expect(token).toBeGreaterThan(BigInt(results.crashedToken));
  });

  it('refuses a stale token at the fence, and accepts the last one and a new one', async () => {
    const { locker, results, fencesUrl } = getRestored();

    await locker.using(KEYS.released, { wait: 0 }, async (lease) => {
      const { storeKey, backend } = lease;
      const commit = (token: string) => commitFenced(fencesUrl, { storeKey, backend, token: BigInt(token) });

      await expect(commit(results.staleToken)).rejects.toThrow(StaleTokenError);
      await commit(results.lastToken);
      await commitFenced(fencesUrl, lease);
    });
  });
}
