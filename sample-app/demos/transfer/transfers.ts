import { randomInt, randomUUID } from 'node:crypto';
import { AccountsModule } from './service/accounts.module.js';
import { AccountsService } from './service/accounts.service.js';
import type { Transfer, Variant } from './transfer.message.js';
import { openAdminApp } from '../harness/admin-app.js';
import { startProgressBar } from '../harness/progress-bar.js';
import { TITLES } from '../harness/report.js';
import { withProcesses } from '../harness/with-processes.js';
import { Bank } from './bank.js';
import type { TransferOptions } from './options.js';
import { formatMoney } from './report.js';
import type { Run } from './run.js';

/** Few enough that concurrent transfers often use the same account. */
const ACCOUNT_COUNT = 20;
const OPENING_BALANCE_CENTS = 100_000;
const MAX_TRANSFER_CENTS = 2_000;

export async function runTransfers(options: TransferOptions): Promise<Run[]> {
  const admin = await openAdminApp(AccountsModule);

  try {
    const accounts = admin.get(AccountsService);
    return [await run(accounts, options, 'unlocked'), await run(accounts, options, 'locked')];
  } finally {
    await admin.close();
  }
}

async function run(accounts: AccountsService, { transfers: total }: TransferOptions, variant: Variant): Promise<Run> {
  // Each run uses new accounts, so the database needs no cleanup.
  const ids = Array.from({ length: ACCOUNT_COUNT }, () => randomUUID());
  await accounts.open(ids, OPENING_BALANCE_CENTS);
  const before = await accounts.total(ids);
  const counts = { made: 0, declined: 0, cutOff: 0, failed: 0 };
  let done = 0;
  let reason: string | undefined;
  const bank = new Bank((result) => {
    done++;
    counts[result.outcome]++;
    if (result.outcome === 'failed') reason ??= result.reason;
  });
  return await withProcesses(bank.instances, async () => {
    const format = `${TITLES[variant].padEnd(16)} {bar} transfers {made} · total balance {sum}`;
    const bar = startProgressBar(format, total, { done, made: 0, sum: formatMoney(before) }, async () => ({
      done,
      made: counts.made,
      sum: formatMoney(await accounts.total(ids)),
    }));
    const all = Array.from({ length: total }, (_, number) => createRandomTransfer(ids, number, variant));

    try {
      await bank.run(all.slice(0, total / 2), 'pause');
      await bank.run(all.slice(total / 2), 'kill');
    } finally {
      await bar.stop();
    }

    const { staleWrite } = bank;
    return { way: variant, ...counts, reason, staleWrite, before, after: await accounts.total(ids) };
  });
}

function createRandomTransfer(accounts: readonly string[], number: number, variant: Variant): Transfer {
  const payer = randomInt(accounts.length);
  const payee = (payer + randomInt(1, accounts.length)) % accounts.length;
  const [from = '', to = ''] = [accounts[payer], accounts[payee]];
  return { number, variant, from, to, cents: randomInt(1, MAX_TRANSFER_CENTS) };
}
