import { jest } from '@jest/globals';
import { PurgeScheduler } from '../../../../lib/backends/sql/purge-scheduler.js';
import { SQLITE_ENGINES } from '../../../support/clients/sqlite-engines.js';
import { LockFile, acquireOrFail } from '../../../support/fixtures/sqlite-lock-file.js';

describe.each(SQLITE_ENGINES)('sqlite on %s: idle rows', (engine) => {
  let file: LockFile;

  beforeEach(async () => {
    file = await LockFile.create({ engine });
  });

  afterEach(async () => {
    await file.remove();
  });

  it('are purged in slices after a day, while held, reserved and recent rows remain', async () => {
    const backend = file.open();
    for (let i = 0; i < 450; i++) await (await acquireOrFail(backend, { key: `idle ${i}` })).release({ used: 1 });
    await acquireOrFail(backend, { key: 'held' });
    await (await acquireOrFail(backend, { key: 'kept' })).release({ used: 1, keepMs: 60_000 });
    await (await acquireOrFail(backend, { key: 'young' })).release({ used: 1 });
    file.execute("UPDATE nestjs_locked SET last_token = last_token - 86400e6 - 1e6 WHERE name <> 'young'");

    const table = await file.table();
    const cursors: (string | undefined)[] = [];
    do cursors.push(await table.purge(cursors.at(-1) ?? ''));
    while (cursors.at(-1) !== undefined);
    await table.close();

    expect(cursors).toHaveLength(3);
    expect(file.rows('SELECT name FROM nestjs_locked ORDER BY name').flat()).toEqual(['held', 'kept', 'young']);
  });
});

describe('PurgeScheduler', () => {
  beforeEach(() => {
    jest.useFakeTimers();
  });

  afterEach(() => {
    jest.useRealTimers();
  });

  it('purges the whole table every hour until it is stopped', async () => {
    const cursors: string[] = [];
    const nextCursor: Record<string, string> = { '': 'a', a: 'b' };
    const scheduler = new PurgeScheduler((after) => {
      cursors.push(after);
      return cursors.length === 5 ? Promise.reject(new Error('purge failed')) : Promise.resolve(nextCursor[after]);
    });
    scheduler.start(0);
    await jest.advanceTimersByTimeAsync(10_000);
    expect(cursors).toEqual(['', 'a', 'b']);
    await jest.advanceTimersByTimeAsync(3 * 3600_000);
    // The second pass failed in its second slice. The third pass still runs.
    expect(cursors.slice(0, 6)).toEqual(['', 'a', 'b', '', 'a', '']);
    scheduler.stop();
    expect(jest.getTimerCount()).toBe(0);
  });
});
