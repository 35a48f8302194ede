import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { RatesModule } from '../../app/rates/rates.module.js';
import { openOffice } from '../harness/office.js';
import type { Way } from '../harness/report.js';
import { showRequests, warmUp } from '../harness/requests.js';
import { say } from '../harness/say.js';
import { pathOf, withWebPrograms } from '../harness/web-program.js';
import { Bank } from './bank.js';
import { type CacheRun, FRESH_MS, TITLES } from './report.js';

/** If no load has come after this time, the report says so. */
const LOAD_WAIT_MS = 30_000;

/** Sends many requests for a cached value that has just expired. */
export async function expiredValue(requests: number): Promise<CacheRun[]> {
  const office = await openOffice(RatesModule);
  await office.close();
  const bank = new Bank();
  await bank.open();
  try {
    return await withWebPrograms('rates', { LOCK_LEASE: '10s', PARTNER_URL: bank.url }, async (urls) => [
      await run(urls, bank, requests, 'unlocked'),
      await run(urls, bank, requests, 'locked'),
    ]);
  } finally {
    bank.close();
  }
}

async function run(urls: readonly string[], bank: Bank, requests: number, way: Way): Promise<CacheRun> {
  await warmUp(urls, pathOf(way, `/rates/${randomUUID()}`), 1_000);
  // A currency of its own for each run: nothing in the database has to be cleared away.
  const path = pathOf(way, `/rates/${randomUUID()}`);
  await expire(`${urls[0] ?? ''}${path}`);
  return await askForRates(urls, path, bank, requests, way);
}

/** Has the value loaded, and waits until it is no longer fresh. */
async function expire(url: string): Promise<void> {
  const { ok, status } = await fetch(url);
  if (!ok) throw new Error(`The service answers ${status}; see above what it said.`);
  say(`Four processes share a cached value. It expires in ${FRESH_MS / 1000} s.`);
  await setTimeout(FRESH_MS);
}

async function askForRates(
  urls: readonly string[],
  path: string,
  bank: Bank,
  requests: number,
  way: Way,
): Promise<CacheRun> {
  const before = bank.asked;
  let served = 0;
  const timing = await showRequests(
    `${TITLES[way].padEnd(17)} {bar} answered {value} · loads {loads}`,
    {
      urls,
      amount: requests,
      request: { method: 'GET', path },
      onAnswer: (status) => {
        if (status === 200) served++;
      },
    },
    () => ({ loads: bank.asked - before }),
  );
  // refresh() returns the old value at once, and loads in the background. So the load can begin after the last answer.
  await bank.untilAnsweredMoreThan(before, LOAD_WAIT_MS);
  return { way, requests, loads: bank.asked - before, errors: requests - served, ...timing };
}
