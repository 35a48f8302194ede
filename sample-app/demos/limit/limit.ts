import { QuotesModule } from './service/quotes.module.js';
import { openApp } from '../harness/admin-app.js';
import { TITLES, type Variant } from '../harness/report.js';
import { sendRequestsWithProgress, warmUp } from '../harness/requests.js';
import { getVariantPath, withHttpProcesses } from '../harness/http-process.js';
import { PartnerApi } from './partner.api.js';
import type { LimitRun } from './report.js';

/** The shop's accounts with the partner. Each has its own concurrency limit. */
const ACCOUNTS = ['north', 'south'] as const;

/** Sends requests through four processes to a partner that allows five concurrent requests per account. */
export async function runLimitDemo(requests: number): Promise<LimitRun[]> {
  const app = await openApp(QuotesModule);
  await app.close();
  const partner = new PartnerApi();
  await partner.open();

  try {
    return await withHttpProcesses('limit/quotes', { PARTNER_URL: partner.url }, async (urls) => {
      await warmUp(urls, getVariantPath('unlocked', '/quotes/warm-up/0'), 200);
      return [
        await requestQuotes(urls, partner, requests, 'unlocked'),
        await requestQuotes(urls, partner, requests, 'locked'),
      ];
    });
  } finally {
    partner.close();
  }
}

async function requestQuotes(
  urls: readonly string[],
  partner: PartnerApi,
  requests: number,
  variant: Variant,
): Promise<LimitRun> {
  partner.resetCounters();
  let sent = 0;
  let served = 0;
  const timing = await sendRequestsWithProgress(
    `${TITLES[variant].padEnd(16)} {bar} responses {value} · served {served} · refused {refused}`,
    {
      urls,
      amount: requests,
      // Few enough that no request times out while it waits for a permit, even on a slow machine.
      connections: 60,
      onResponse: (status) => {
        if (status === 200) served++;
      },
      request: {
        method: 'GET',
        setupRequest: (request) => {
          const parcel = sent++;
          return {
            ...request,
            path: getVariantPath(variant, `/quotes/${ACCOUNTS[parcel % ACCOUNTS.length] ?? ''}/${parcel}`),
          };
        },
      },
    },
    () => ({ served: partner.served, refused: partner.refused }),
  );
  const { refused, peakConcurrency } = partner;
  return {
    way: variant,
    requests,
    refused,
    answeredAtOnce: peakConcurrency,
    errors: requests - served - refused,
    ...timing,
  };
}
