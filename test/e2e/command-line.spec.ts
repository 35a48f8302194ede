import { tmpdir } from 'node:os';
import { answerTo } from '../support/processes/command-line.js';
import { some } from '../support/rounds.js';
import { flashSale as npmStart, RUNNER, SALE_BOUND_MS } from '../support/processes/flash-sale.js';

const SALE = [
  ['a bad number', ['--stock', '-1'], '--stock'],
  ['an unknown option', ['--nope'], '--nope'],
  ['a stray argument', ['stray'], 'too many arguments'],
  ['a bad choice', ['--once', 'twice'], 'locked, unguarded, unlocked'],
  ['an accident after the sale', ['--kill', '50,100'], 'from 0 to 99'],
  ['a moment that is no number', ['--pause', 'noon'], 'from 0 to 99'],
  ['a lock that is too small for the sale', ['--lock', 'memory:'], '--workers 1'],
] as const;

const OTHERS = [
  ['too few requests', ['sync', '--requests', '99'], 'from 100 to 100000'],
  ['too few requests', ['cache', '--requests', '3'], 'from 500 to 100000'],
  ['too few transfers', ['transfer', '--transfers', '99'], 'from 100'],
  ['too few ticks', ['jobs', '--ticks', '3'], 'from 4 to 1000'],
  ['a stray argument', ['jobs', 'stray'], 'too many arguments'],
  ['a database for nothing', ['limit', '--database', 'sqlite:shop.db'], '--database'],
  ...['cache', 'transfer', 'jobs', 'limit', 'sync'].flatMap(
    (show) =>
      [
        ['an option of the sale', [show, '--buyers', '5'], '--buyers'],
        ['locks of one process', [show, '--lock', 'memory:'], 'another --lock'],
      ] as const,
  ),
  ...['cache', 'transfer', 'sync'].map(
    (show) =>
      [
        'one file for both',
        [show, '--lock', 'sqlite:./a.db', '--database', 'sqlite:a.db'],
        'a SQLite file each',
      ] as const,
  ),
] as const;

/** Wrong in a way that shows when the stores are opened. */
const TRIED = [
  ['a database of an unknown kind', ['--database', 'nosql://user:secret@host/shop'], 'DATABASE_URL'],
  ['a lock store of an unknown kind', ['--lock', 'nosql://user:secret@host/shop'], 'nosql'],
  // A file where a folder should be: nobody can open this, whatever their rights.
  ['an unreachable database', ['--database', `sqlite:${RUNNER}/shop.db`], '--database'],
  ['an unreachable lock store', ['--lock', `sqlite:${RUNNER}/locks.db`], '--lock'],
  ['a Redis that is not there', ['--lock', 'redis://u:secret@127.0.0.1:1'], '--lock'],
  ['a ZooKeeper that is not there', ['--lock', 'zookeeper://u:secret@127.0.0.1:1'], '--lock'],
] as const;

/** The other shows open their stores in the same way. */
const TRIED_BY_OTHERS = [
  ['a database of an unknown kind', ['cache', '--database', 'nosql://user:secret@host/cache'], 'DATABASE_URL'],
  ['a lock store of an unknown kind', ['transfer', '--lock', 'nosql://user:secret@host/bank'], 'nosql'],
  ['a lock store of an unknown kind', ['jobs', '--lock', 'nosql://user:secret@host/jobs'], 'nosql'],
  ['a Redis that is not there', ['limit', '--lock', 'redis://u:secret@127.0.0.1:1'], '--lock'],
] as const;

describe('npm start', () => {
  it.each([...SALE, ...OTHERS])('refuses %s with one clear line: %j', (_, args, hint) => {
    const { code, stdout, stderr } = answerTo(args);

    expect(stdout).toBe('');
    expect(stderr).toContain(hint);
    expect(stderr).not.toContain('    at ');
    expect(code).toBe(2);
  });

  it('says on stdout what there is to see', () => {
    const { code, stdout, stderr } = answerTo(['--help']);
    expect([code, stderr]).toEqual([0, '']);
    for (const show of ['cache', 'jobs', 'limit', 'sync', 'transfer']) expect(stdout).toContain(`npm start -- ${show}`);
  });

  it.concurrent.each([...TRIED, ...some(TRIED_BY_OTHERS)])(
    'refuses %s with one clear line, when it has tried: %j',
    async (_, args, hint) => {
      const { code, stdout, stderr } = await npmStart(tmpdir(), args);

      expect(stdout).toBe('');
      expect(stderr).toContain(hint);
      expect(stderr).not.toContain('    at ');
      expect(stderr).not.toContain('secret');
      expect(code).toBe(2);
    },
    SALE_BOUND_MS,
  );
});
