// The claims of `Locker`.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { type Claim, type ClaimOptions, type ClaimResult, Locker, LockKeyError } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';

function getGranted(result: ClaimResult): Claim {
  ok(result.claimed);
  return result.claim;
}

export async function useClaims(): Promise<void> {
  const locks = new Locker(memory({ singleProcess: true }));
  const scope = { namespace: 'shop' };
  const ann: ClaimOptions = { ...scope, owner: 'ann', ttl: '1m' };
  const bob: ClaimOptions = { ...scope, owner: 'bob', ttl: 60_000 };

  const claim = getGranted(await locks.claim('document:7', ann));
  const { key, storeKey, backend, owner, expiresAt, token } = claim;
  deepEqual([key, storeKey, backend, owner], ['document:7', 'shop:document:7#claim', 'memory', 'ann']);
  ok(expiresAt.getTime() > Date.now());
  equal(claim.toJSON().token, String(token));
  deepEqual(await locks.claim('document:7', bob), { claimed: false, owner, expiresAt });
  deepEqual(await locks.getClaim('document:7', scope), claim);
  deepEqual(await locks.getClaims(['document:8', 'document:7'], scope), [undefined, claim]);
  equal(await locks.getClaim('document:7'), undefined);

  equal(getGranted(await locks.claim('document:7', ann)).token, token);
  ok(getGranted(await locks.claim('document:7', { ...bob, force: true })).token > token);
  equal(await locks.releaseClaim('document:7', 'ann', scope), false);
  equal(await locks.releaseClaim('document:7', 'bob', scope), true);
  deepEqual(await locks.getClaims(['document:7'], scope), [undefined]);
  await rejects(locks.claim('document:7', { ...ann, owner: '' }), LockKeyError);
  await locks.close();
}
