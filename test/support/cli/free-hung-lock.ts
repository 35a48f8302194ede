import { hostname } from 'node:os';
import { stopAll } from '../servers/start-together.js';
import { Bank } from './bank.js';
import { runCli } from './cli-process.js';
import { Lockers } from './lockers.js';

/** A NestJS process hangs under a lock. Checks that one command names it, and that a second one frees the key. */
export async function findAndFreeHungLock(url: string): Promise<void> {
  const env = { LOCK_URL: url, LOCK_NAMESPACE: 'bank' };
  const [bank, lockers] = [await Bank.start(url), new Lockers()];
  try {
    bank.send('withdraw', 'a');
    await bank.until('holds a');
    const other = await lockers.open(url, { namespace: 'bank' });
    await Lockers.untilVisible(other, 'account:a');

    const listed = await runCli(['list'], env);
    const row = ['bank:account:a', 'AccountsService.withdraw', hostname(), String(bank.pid), 'exclusive'];
    expect(listed).toMatchObject({ code: 0, stdout: expect.stringMatching(row.join(' +')) });

    const revoked = await runCli(['revoke', 'account:a', '--yes', '--wait', '1m'], env);
    expect(revoked).toMatchObject({ code: 0, stdout: expect.stringContaining('"bank:account:a" is free.') });
    await bank.until('forced a');
    expect(await other.tryAcquire('account:a')).toBeDefined();
  } finally {
    await stopAll([lockers, bank]);
  }
}
