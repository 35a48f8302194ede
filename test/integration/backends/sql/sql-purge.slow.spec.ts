import { jest } from '@jest/globals';
import { PurgeScheduler } from '../../../../lib/backends/sql/purge-scheduler.js';
import { Locker } from '../../../../lib/core/index.js';
import { systemClock } from '../../../../lib/core/time/clock.js';
import { sqliteEngine, DEFAULT_SQLITE_DRIVER } from '../../../support/clients/sqlite-engines.js';
import { withSql } from '../../../support/clients/with-sql.js';
import { SQL_BACKEND_FIXTURES, SQL_BACKEND_NAMES } from '../../../support/fixtures/sql-backend.fixtures.js';

async function runSql(url: string, sql: string): Promise<unknown[]> {
  if (url.includes('://')) return (await withSql(url, (query) => query(sql))).map(({ name }) => String(name));
  const file = sqliteEngine(DEFAULT_SQLITE_DRIVER)(url.slice(url.indexOf(':') + 1));
  try {
    return sql.startsWith('SELECT') ? file.prepare(sql).all().flat() : [file.exec(sql)];
  } finally {
    file.close();
  }
}

it.each(SQL_BACKEND_NAMES)(
  '%s: a process that takes one lock and closes still purges old rows',
  async (name) => {
    const fixture = await SQL_BACKEND_FIXTURES[name]();
    try {
      const locker = new Locker(fixture.open());
      await locker.using('middle', () => undefined);
      const oldRows = ['after', 'old'].map((key) => `('${key}', 1, 1, 0)`).join(', ');
      await runSql(
        fixture.url,
        `INSERT INTO nestjs_locked (name, first_token, last_token, expires_at) VALUES ${oldRows}`,
      );
      // The purge at shutdown ends after 250 ms. The clock stands still, so that a stall cannot use up that time.
      jest.spyOn(systemClock, 'mono').mockReturnValue(systemClock.mono());
      jest.spyOn(systemClock, 'setTimer').mockReturnValue({ cancel: () => undefined });
      await locker.close();
      expect(await runSql(fixture.url, 'SELECT name FROM nestjs_locked')).toEqual(['middle']);
    } finally {
      jest.restoreAllMocks();
      await fixture.stop();
    }
  },
  120_000,
);

describe('the first scan of a PurgeScheduler', () => {
  const NEXT_CURSOR: Record<string, string> = { '': 'a', a: 'm', m: 'x' };
  let cursors: string[];
  let scheduler: PurgeScheduler;

  const purge = (after: string): Promise<string | undefined> => {
    cursors.push(after);
    return Promise.resolve(NEXT_CURSOR[after]);
  };

  beforeEach(() => {
    jest.useFakeTimers();
    cursors = [];
    scheduler = new PurgeScheduler(purge, () => 'm');
    scheduler.start();
  });

  afterEach(() => {
    scheduler.stop();
    jest.useRealTimers();
  });

  it('starts within a minute, at a key that the process has used, and then covers the whole table', async () => {
    await jest.advanceTimersByTimeAsync(60_000);
    expect(cursors).toEqual(['m', 'x', '', 'a', 'm', 'x']);
  });

  it('is not repeated at shutdown', async () => {
    await jest.advanceTimersByTimeAsync(60_000);
    cursors = [];
    await scheduler.finish(purge);
    expect(cursors).toEqual([]);
  });

  it('delays the shutdown by at most 250 ms, and sends nothing after that', async () => {
    const finished = jest.fn();
    const slowPurge = (after: string) => new Promise((resolve) => setTimeout(resolve, 1_000)).then(() => purge(after));
    void scheduler.finish(slowPurge).then(finished);
    await jest.advanceTimersByTimeAsync(250);
    expect(finished).toHaveBeenCalled();
    await jest.advanceTimersByTimeAsync(60_000);
    expect(cursors).toEqual(['m']);
  });
});
