import { Bank } from '../../support/cli/bank.js';
import { runCli } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { startTogether, stopAll } from '../../support/servers/start-together.js';

it('shows a deadlock between two processes as a cycle, and exits with 1', async () => {
  const [file, lockers] = [await LockFile.create(), new Lockers()];
  const url = `sqlite:${file.path}`;
  const banks = await startTogether([Bank.start(url), Bank.start(url)]);
  const [first, second] = banks as [Bank, Bank];
  try {
    first.send('transfer', 'a', 'b');
    second.send('transfer', 'b', 'a');
    await Promise.all([first.until('holds a'), second.until('holds b')]);
    for (const bank of banks) bank.send('continue');
    await Lockers.untilVisible(await lockers.open(url), 'bank:account:a', ({ chains }) => chains[0]?.isCycle === true);

    const results = await Promise.all(
      [['list'], ['inspect', 'bank:account:b']].map((args) => runCli([...args, '--url', url])),
    );
    const link = (key: string, { pid }: Bank, next: string) =>
      new RegExp(
        `account:${key} +held by AccountsService.transfer \\(.+, pid ${pid}\\), which waits for bank:account:${next}`,
      );
    for (const { code, stdout } of results) {
      expect(stdout).toMatch(/Probable deadlock: (bank:account:[ab]) -> bank:account:[ab] -> \1\n/);
      expect(stdout).toMatch(link('a', first, 'b'));
      expect(stdout).toMatch(link('b', second, 'a'));
      expect(code).toBe(1);
    }
  } finally {
    await stopAll([lockers, ...banks]);
    await file.remove();
  }
}, 90_000);
