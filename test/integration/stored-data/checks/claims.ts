import { StaleTokenError } from 'nestjs-locked/core';
import { commitFenced } from '../application/fenced-database.js';
import { HOUR_MS, KEYS, OWNER } from '../scenario.js';
import type { GetRestored } from '../use-fixture.js';

const RIVAL = { owner: 'rival', ttl: HOUR_MS };

export function testClaimToken(getRestored: GetRestored): void {
  it('gives the next owner of a claim the next token', async () => {
    const { locker, results } = getRestored();

    await expect(locker.releaseClaim(KEYS.claim, OWNER)).resolves.toBe(true);
    const result = await locker.claim(KEYS.claim, RIVAL);

    expect(result.claimed && String(result.claim.token)).toBe(String(BigInt(results.claimToken!) + 1n));
  });
}

export function testClaims(getRestored: GetRestored): void {
  it('keeps the owner and the expiry of a claim', async () => {
    const { locker, results } = getRestored();
    const expiresAt = new Date(results.claimExpiresAt!);

    await expect(locker.claim(KEYS.claim, RIVAL)).resolves.toEqual({ claimed: false, owner: OWNER, expiresAt });
  });

  it('keeps the owner of a claim whose key is hashed', async () => {
    await expect(getRestored().locker.claim(KEYS.longClaim, RIVAL)).resolves.toMatchObject({ owner: OWNER });
  });

  it('refuses a stale claim at the fence, and accepts the current one', async () => {
    const { locker, results, fencesUrl } = getRestored();
    const claim = (await locker.getClaim(KEYS.claim))!;
    const stale = { storeKey: claim.storeKey, backend: claim.backend, token: BigInt(results.staleClaimToken!) };

    await expect(commitFenced(fencesUrl, stale)).rejects.toThrow(StaleTokenError);
    await commitFenced(fencesUrl, claim);
  });
}
