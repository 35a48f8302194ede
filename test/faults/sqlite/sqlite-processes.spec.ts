import { LockFile } from '../../support/stages/sqlite.lock-file.js';
import { COUNTER, countTogether, expectTurnsForAll } from '../../support/processes/count-together.js';
import { boundOfRounds, rounds, some } from '../../support/rounds.js';
import { HAS_BETTER_SQLITE3 } from '../../support/clients/sqlite-engines.js';

const PROCESSES = [COUNTER, COUNTER, COUNTER, COUNTER];

describe('sqlite, used by several processes', () => {
  let file: LockFile;

  beforeEach(async () => {
    file = await LockFile.make();
  });

  afterEach(() => file.remove());

  const DRIVERS = [
    ['both drivers', ['sqlite', 'libsql']],
    ['better-sqlite3', ['sqlite']],
    ['libsql', ['libsql']],
  ] as const;
  it.each(HAS_BETTER_SQLITE3 ? some(DRIVERS) : DRIVERS.slice(-1))(
    'loses no increment of a counter that only the lock protects, starves no process, and lets each exit: %s',
    async (_drivers, schemes) => {
      const urls = schemes.map((scheme) => `${scheme}:${file.path}`);
      expectTurnsForAll(await countTogether(urls, PROCESSES, rounds('countingSeconds')));
      expect(file.count('owner IS NOT NULL')).toBe(0);
    },
    boundOfRounds(60_000),
  );
});
