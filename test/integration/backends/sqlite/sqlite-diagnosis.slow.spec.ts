import { QueryFailedError } from 'typeorm';
import { diagnoseSqlite } from '../../../../lib/sql-common/sqlite.diagnosis.js';
import { SQLITE_DRIVER_NAMES, sqliteDriver } from '../../../support/clients/sqlite-engines.js';

describe.each(SQLITE_DRIVER_NAMES)('sqlite on %s: error diagnosis', (engine) => {
  it.each([
    ['SQLITE_BUSY', 'conflict', 'not-applied', /busy/],
    ['SQLITE_BUSY_SNAPSHOT', 'conflict', 'not-applied', /busy/],
    ['SQLITE_BUSY_RECOVERY', 'conflict', 'not-applied', /busy/],
    ['SQLITE_LOCKED_SHAREDCACHE', 'conflict', 'not-applied', /busy/],
    ['SQLITE_FULL', 'connection', 'not-applied', /full/],
    ['SQLITE_READONLY_DBMOVED', 'permanent', 'not-applied', /cannot be written/],
    ['SQLITE_CANTOPEN', 'permanent', 'not-applied', /opened/],
    ['SQLITE_CORRUPT_VTAB', 'permanent', 'not-applied', /damaged/],
    ['SQLITE_NOTADB', 'permanent', 'not-applied', /not a SQLite database/],
    ['SQLITE_IOERR_FSYNC', 'permanent', 'unknown', /I\/O error/],
    ['SQLITE_ERROR', 'permanent', 'not-applied', /SQLITE_ERROR/],
  ])('classifies %s as %s, with outcome %s', (code, kind, outcome, message) => {
    const error = new (sqliteDriver(engine).SqliteError)('secret/path/locks.db', code);
    const expected = { kind, outcome, message: expect.stringMatching(message) };
    expect(diagnoseSqlite(error)).toEqual(expected);
    expect(diagnoseSqlite(new QueryFailedError('SELECT 1', [], error))).toEqual(expected);
    expect(diagnoseSqlite(error).message).not.toContain('secret');
  });

  it.each([undefined, null, 'text', new TypeError('The database connection is not open')])(
    'classifies %s as permanent and not applied',
    (error) => {
      expect(diagnoseSqlite(error)).toMatchObject({ kind: 'permanent', outcome: 'not-applied' });
    },
  );
});
