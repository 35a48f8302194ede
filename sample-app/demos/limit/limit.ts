import { QuotesModule } from '../../app/quotes/quotes.module.js';
import { openLocks } from '../harness/office.js';
import { TITLES, type Way } from '../harness/report.js';
import { showRequests, warmUp } from '../harness/requests.js';
import { pathOf, withWebPrograms } from '../harness/web-program.js';
import { PartnerApi } from './partner.api.js';
import type { LimitRun } from './report.js';

/** At the partner. Each has a limit of its own. */
const ACCOUNTS = ['north', 'south'] as const;

/** Sends so many requests to a partner who answers five at once for each account. */
export async function limit(requests: number): Promise<LimitRun[]> {
  const locks = await openLocks(QuotesModule);
  await locks.close();
  const partner = new PartnerApi();
  await partner.open();
  try {
    return await withWebPrograms('quotes', { LOCK_LEASE: '10s', PARTNER_URL: partner.url }, async (urls) => {
      await warmUp(urls, pathOf('unlocked', '/quotes/warm-up/0'), 200);
      return [
        await askForQuotes(urls, partner, requests, 'unlocked'),
        await askForQuotes(urls, partner, requests, 'locked'),
      ];
    });
  } finally {
    partner.close();
  }
}

async function askForQuotes(
  urls: readonly string[],
  partner: PartnerApi,
  requests: number,
  way: Way,
): Promise<LimitRun> {
  partner.countAnew();
  let sent = 0;
  let served = 0;
  const timing = await showRequests(
    `${TITLES[way].padEnd(16)} {bar} asked {value} · answered {answered} · refused {refused}`,
    {
      urls,
      amount: requests,
      // Also on a slow machine none of them waits for so long that it is sent away.
      connections: 60,
      onAnswer: (status) => {
        if (status === 200) served++;
      },
      request: {
        method: 'GET',
        setupRequest: (request) => {
          const parcel = sent++;
          return { ...request, path: pathOf(way, `/quotes/${ACCOUNTS[parcel % ACCOUNTS.length] ?? ''}/${parcel}`) };
        },
      },
    },
    () => ({ answered: partner.answered, refused: partner.refused }),
  );
  const { refused, answeredAtOnce } = partner;
  return { way, requests, refused, answeredAtOnce, errors: requests - served - refused, ...timing };
}
