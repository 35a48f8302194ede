import { randomInt, randomUUID } from 'node:crypto';
import { AccountsModule } from '../../app/accounts/accounts.module.js';
import { AccountsService } from '../../app/accounts/accounts.service.js';
import type { Transfer, Way } from '../processes/transfer.message.js';
import { openOffice } from '../harness/office.js';
import { showProgress } from '../harness/progress.js';
import { TITLES } from '../harness/report.js';
import { withPrograms } from '../harness/with-programs.js';
import { Bank } from './bank.js';
import type { TransferOptions } from './options.js';
import { money } from './report.js';
import type { Run } from './run.js';

/** So few that transfers meet all the time. */
const ACCOUNTS = 20;
const CENTS_IN_EACH = 100_000;
const MOST_CENTS = 2_000;

export async function transfers(options: TransferOptions): Promise<Run[]> {
  const office = await openOffice(AccountsModule);
  try {
    const accounts = office.get(AccountsService);
    return [await run(accounts, options, 'unlocked'), await run(accounts, options, 'locked')];
  } finally {
    await office.close();
  }
}

async function run(accounts: AccountsService, { transfers: total }: TransferOptions, way: Way): Promise<Run> {
  // Accounts of its own for each run: nothing in the database has to be cleared away.
  const ids = Array.from({ length: ACCOUNTS }, () => randomUUID());
  await accounts.open(ids, CENTS_IN_EACH);
  const before = await accounts.total(ids);
  const counts = { made: 0, declined: 0, cutOff: 0, failed: 0 };
  let done = 0;
  let reason: string | undefined;
  const bank = new Bank((how) => {
    done++;
    counts[how.outcome]++;
    if (how.outcome === 'failed') reason ??= how.reason;
  });
  return await withPrograms(bank.instances, async () => {
    const format = `${TITLES[way].padEnd(16)} {bar} made {made} · money in all accounts {sum}`;
    const progress = showProgress(format, total, { done, made: 0, sum: money(before) }, async () => ({
      done,
      made: counts.made,
      sum: money(await accounts.total(ids)),
    }));
    const all = Array.from({ length: total }, (_, number) => transferBetween(ids, number, way));
    try {
      await bank.make(all.slice(0, total / 2), 'stop');
      await bank.make(all.slice(total / 2), 'kill');
    } finally {
      await progress.stop();
    }
    const { staleWrite } = bank;
    return { way, ...counts, reason, staleWrite, before, after: await accounts.total(ids) };
  });
}

function transferBetween(accounts: readonly string[], number: number, way: Way): Transfer {
  const payer = randomInt(accounts.length);
  const payee = (payer + randomInt(1, accounts.length)) % accounts.length;
  const [from = '', to = ''] = [accounts[payer], accounts[payee]];
  return { number, way, from, to, cents: randomInt(1, MOST_CENTS) };
}
