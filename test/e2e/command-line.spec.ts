import { tmpdir } from 'node:os';
import { runArgumentParser } from '../support/processes/command-line.js';
import { firstInQuickRun } from '../support/rounds.js';
import { flashSale as npmStart, SAMPLE_MAIN, SALE_TIMEOUT_MS } from '../support/processes/flash-sale.js';

const SALE_ARGUMENT_ERRORS = [
  ['an invalid number', ['--stock', '-1'], '--stock'],
  ['an unknown option', ['--nope'], '--nope'],
  ['a stray argument', ['stray'], 'too many arguments'],
  ['an invalid choice', ['--once', 'twice'], 'locked, unguarded, unlocked'],
  ['a fault at the end of the sale', ['--kill', '50,100'], 'from 0 to 99'],
  ['a percentage that is not a number', ['--pause', 'noon'], 'from 0 to 99'],
  ['the memory backend with several workers', ['--lock', 'memory:'], '--workers 1'],
] as const;

const OTHER_ARGUMENT_ERRORS = [
  ['too few requests', ['sync', '--requests', '99'], 'from 100 to 100000'],
  ['too few requests', ['cache', '--requests', '3'], 'from 500 to 100000'],
  ['too few transfers', ['transfer', '--transfers', '99'], 'from 100'],
  ['too few ticks', ['jobs', '--ticks', '3'], 'from 4 to 1000'],
  ['a stray argument', ['jobs', 'stray'], 'too many arguments'],
  ['--database for a demo without a database', ['limit', '--database', 'sqlite:shop.db'], '--database'],
  ...['cache', 'transfer', 'jobs', 'limit', 'sync'].flatMap(
    (demo) =>
      [
        ['an option of the flash sale', [demo, '--buyers', '5'], '--buyers'],
        ['the memory backend', [demo, '--lock', 'memory:'], 'a different --lock'],
      ] as const,
  ),
  ...['cache', 'transfer', 'sync'].map(
    (demo) =>
      [
        'the same SQLite file for locks and data',
        [demo, '--lock', 'sqlite:./a.db', '--database', 'sqlite:a.db'],
        'different SQLite files',
      ] as const,
  ),
] as const;

/** Errors that only appear when the flash sale opens the lock backend or the database. */
const SALE_STARTUP_ERRORS = [
  ['an unknown database scheme', ['--database', 'nosql://user:secret@host/shop'], 'DATABASE_URL'],
  ['an unknown lock backend scheme', ['--lock', 'nosql://user:secret@host/shop'], 'nosql'],
  // The path uses a file as a folder, so even root cannot open it.
  ['an unreachable database', ['--database', `sqlite:${SAMPLE_MAIN}/shop.db`], '--database'],
  ['an unreachable lock backend', ['--lock', `sqlite:${SAMPLE_MAIN}/locks.db`], '--lock'],
  ['an unreachable Redis', ['--lock', 'redis://u:secret@127.0.0.1:1'], '--lock'],
  ['an unreachable ZooKeeper', ['--lock', 'zookeeper://u:secret@127.0.0.1:1'], '--lock'],
] as const;

/** The other demos share the startup code, so one case each is enough. */
const OTHER_STARTUP_ERRORS = [
  ['an unknown database scheme', ['cache', '--database', 'nosql://user:secret@host/cache'], 'DATABASE_URL'],
  ['an unknown lock backend scheme', ['transfer', '--lock', 'nosql://user:secret@host/bank'], 'nosql'],
  ['an unknown lock backend scheme', ['jobs', '--lock', 'nosql://user:secret@host/jobs'], 'nosql'],
  ['an unreachable Redis', ['limit', '--lock', 'redis://u:secret@127.0.0.1:1'], '--lock'],
] as const;

describe('npm start', () => {
  it.each([...SALE_ARGUMENT_ERRORS, ...OTHER_ARGUMENT_ERRORS])(
    'rejects %s with a hint and no stack trace: %j',
    (_, args, hint) => {
      const { code, stdout, stderr } = runArgumentParser(args);

      expect(stdout).toBe('');
      expect(stderr).toContain(hint);
      expect(stderr).not.toContain('    at ');
      expect(code).toBe(2);
    },
  );

  it('lists all demos on stdout for --help', () => {
    const { code, stdout, stderr } = runArgumentParser(['--help']);
    expect([code, stderr]).toEqual([0, '']);
    for (const demo of ['cache', 'jobs', 'limit', 'sync', 'transfer']) expect(stdout).toContain(`npm start -- ${demo}`);
  });

  it.concurrent.each([...SALE_STARTUP_ERRORS, ...firstInQuickRun(OTHER_STARTUP_ERRORS)])(
    'reports %s at startup, without a stack trace or the password: %j',
    async (_, args, hint) => {
      const { code, stdout, stderr } = await npmStart(tmpdir(), args);

      expect(stdout).toBe('');
      expect(stderr).toContain(hint);
      expect(stderr).not.toContain('    at ');
      expect(stderr).not.toContain('secret');
      expect(code).toBe(2);
    },
    SALE_TIMEOUT_MS,
  );
});
