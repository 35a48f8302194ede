import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { COUNTER_SCRIPT, runCounterProcesses, expectNoStarvation } from '../../support/processes/counter-processes.js';
import { timeoutForRounds, rounds, firstInQuickRun } from '../../support/rounds.js';

const PROCESSES = [COUNTER_SCRIPT, COUNTER_SCRIPT, COUNTER_SCRIPT, COUNTER_SCRIPT];

describe('sqlite, used by several processes', () => {
  let file: LockFile;

  beforeEach(async () => {
    file = await LockFile.create();
  });

  afterEach(() => file.remove());

  const DRIVERS = [
    ['both drivers', ['sqlite', 'libsql']],
    ['better-sqlite3', ['sqlite']],
    ['libsql', ['libsql']],
  ] as const;
  it.each(firstInQuickRun(DRIVERS))(
    'loses no increment of a counter that only the lock protects, starves no process, and lets each exit: %s',
    async (_drivers, schemes) => {
      const urls = schemes.map((scheme) => `${scheme}:${file.path}`);
      expectNoStarvation(await runCounterProcesses(urls, PROCESSES, rounds('countingSeconds')));
      expect(file.count('owner IS NOT NULL')).toBe(0);
    },
    timeoutForRounds(60_000),
  );
});
