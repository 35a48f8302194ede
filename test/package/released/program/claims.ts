// Claims, with `force` and `ifToken`, and as the fence of a transaction.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { type Claim, LockKeyError, LockService, StaleTokenError } from 'nestjs-locked';
import { fencedTransaction, pgTransactions } from 'nestjs-locked/fencing';
import { Pool } from 'pg';
import { POSTGRES_URL, startApp } from './support.js';

const ANN = { owner: 'ann', ttl: '10m' } as const;
const BOB = { owner: 'bob', ttl: '10m' } as const;

export async function useClaims(): Promise<void> {
  const app = await startApp({ backend: POSTGRES_URL, namespace: 'claims', operationTimeout: '10s' });
  const locks = app.get(LockService);

  await useOwners(locks);
  await useIfToken(locks);
  await useAsFence(locks);
  await app.close();
}

async function useOwners(locks: LockService): Promise<void> {
  const result = await locks.claim('document:7', ANN);
  ok(result.claimed);
  const { claim } = result;
  deepEqual(await locks.claim('document:7', BOB), { claimed: false, owner: 'ann', expiresAt: claim.expiresAt });
  deepEqual(await locks.getClaim('document:7'), claim);
  deepEqual(await locks.getClaims(['document:8', 'document:7']), [undefined, claim]);

  ok((await locks.claim('document:7', { ...BOB, force: true })).claimed);
  equal(await locks.releaseClaim('document:7', 'ann'), false);
  equal(await locks.releaseClaim('document:7', 'bob'), true);
  await rejects(locks.claim('document:7', { ...ANN, owner: '' }), LockKeyError);
}

async function useIfToken(locks: LockService): Promise<void> {
  const opened = await locks.claim('cart:3', ANN);
  ok(opened.claimed);
  const ifToken = String(opened.claim.token);

  const renewed = await locks.claim('cart:3', { ...ANN, ifToken });
  equal(renewed.claimed && renewed.claim.token, opened.claim.token);
  equal(await locks.releaseClaim('cart:3', 'ann', { ifToken: String(opened.claim.token + 1n) }), false);
  equal(await locks.releaseClaim('cart:3', 'ann', { ifToken }), true);
  equal((await locks.claim('cart:3', { ...ANN, ifToken })).claimed, false);
}

async function useAsFence(locks: LockService): Promise<void> {
  const pool = new Pool({ connectionString: POSTGRES_URL });
  const save = (claim: Claim): Promise<string> => fencedTransaction(pgTransactions(pool), claim, async () => 'saved');
  const older = await locks.claim('cart:4', ANN);
  const newer = await locks.claim('cart:4', { ...BOB, force: true });
  ok(older.claimed && newer.claimed);

  equal(await save(newer.claim), 'saved');
  await rejects(save(older.claim), StaleTokenError);
  await pool.end();
}
