import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { RatesModule } from './service/rates.module.js';
import { openAdminApp } from '../harness/admin-app.js';
import type { Variant } from '../harness/report.js';
import { sendRequestsWithProgress, warmUp } from '../harness/requests.js';
import { log } from '../harness/log.js';
import { getVariantPath, withHttpProcesses } from '../harness/http-process.js';
import { Bank } from './bank.js';
import { type CacheRun, FRESH_MS, TITLES } from './report.js';

/** The time to wait for the background load. After that, the report says that the value was not loaded. */
const LOAD_TIMEOUT_MS = 30_000;

/** Sends many requests for a cached value that has just expired. */
export async function runStampede(requests: number): Promise<CacheRun[]> {
  const admin = await openAdminApp(RatesModule);
  await admin.close();
  const bank = new Bank();
  await bank.open();

  try {
    return await withHttpProcesses('cache/rates', { PARTNER_URL: bank.url }, async (urls) => [
      await run(urls, bank, requests, 'unlocked'),
      await run(urls, bank, requests, 'locked'),
    ]);
  } finally {
    bank.close();
  }
}

async function run(urls: readonly string[], bank: Bank, requests: number, variant: Variant): Promise<CacheRun> {
  await warmUp(urls, getVariantPath(variant, `/rates/${randomUUID()}`), 1_000);
  // Each run uses a new currency, so the database needs no cleanup.
  const path = getVariantPath(variant, `/rates/${randomUUID()}`);
  await loadAndExpire(`${urls[0] ?? ''}${path}`);
  return await requestRates(urls, path, bank, requests, variant);
}

/** Loads the value into the cache, and waits until it is no longer fresh. */
async function loadAndExpire(url: string): Promise<void> {
  const { ok, status } = await fetch(url);
  if (!ok) throw new Error(`The rates service responded with status ${status}. See its output above.`);
  log(`Four processes share a cached value. It expires in ${FRESH_MS / 1000} s.`);
  await setTimeout(FRESH_MS);
}

async function requestRates(
  urls: readonly string[],
  path: string,
  bank: Bank,
  requests: number,
  variant: Variant,
): Promise<CacheRun> {
  const before = bank.requestCount;
  let served = 0;
  const timing = await sendRequestsWithProgress(
    `${TITLES[variant].padEnd(17)} {bar} responses {value} · loads {loads}`,
    {
      urls,
      amount: requests,
      request: { method: 'GET', path },
      onResponse: (status) => {
        if (status === 200) served++;
      },
    },
    () => ({ loads: bank.requestCount - before }),
  );
  // refresh() returns the stale value immediately and loads in the background, so the load can start after the last
  // response.
  await bank.waitForMoreResponses(before, LOAD_TIMEOUT_MS);
  return { way: variant, requests, loads: bank.requestCount - before, errors: requests - served, ...timing };
}
