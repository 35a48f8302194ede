import { diagnose, type DiagnosisRules, type Diagnosis } from './diagnosis.js';
import { describeMissingTable } from './missing-table.js';

const BUSY =
  'Other processes kept the lock file busy until the operation timed out. Keep transactions on this file short, or use a separate file for locks.';

const CANNOT_OPEN = 'The lock file cannot be opened. Check its path, and the permissions of the file and its folder.';

/** By error code. SQLite's extended codes start with their primary code, so they match too. */
const RULES: DiagnosisRules = [
  ['SQLITE_BUSY SQLITE_LOCKED', 'conflict', 'not-applied', BUSY],
  // After an I/O error, the commit may still have reached the disk. Every other error rolls the statement back.
  [
    'SQLITE_IOERR',
    'permanent',
    'unknown',
    'The lock file cannot be read or written because of an I/O error. Check the disk.',
  ],
  ['SQLITE_FULL', 'connection', 'not-applied', 'The disk that holds the lock file is full. Free some space.'],
  [
    'SQLITE_READONLY',
    'permanent',
    'not-applied',
    'The lock file cannot be written. Check the permissions of the file and its folder.',
  ],
  [
    'SQLITE_PERM',
    'permanent',
    'not-applied',
    'The lock file cannot be opened. Check the permissions of the file and its folder.',
  ],
  ['SQLITE_CANTOPEN', 'permanent', 'not-applied', CANNOT_OPEN],
  // libsql reports this failure without a code.
  [/^ConnectionFailed\b/, 'permanent', 'not-applied', CANNOT_OPEN],
  // The backend creates its own tables, so a missing one was dropped, and waiting for a migration would not help.
  [
    /no such table/,
    'permanent',
    'not-applied',
    (driverMessage) => describeMissingTable(driverMessage, { hasCreateOption: false }),
  ],
  [
    'SQLITE_CORRUPT',
    'permanent',
    'not-applied',
    'The lock file is damaged. Stop every process that uses it, and delete it.',
  ],
  [
    'ENOENT',
    'permanent',
    'not-applied',
    'The folder of the lock file does not exist. Check the path, or create the folder.',
  ],
  [
    'NO_ENGINE DriverPackageNotInstalledError',
    'permanent',
    'not-applied',
    'No SQLite driver is available. Run `npm install better-sqlite3` or `npm install libsql` (which needs no compiler).',
  ],
  [
    'SQLITE_NOTADB',
    'permanent',
    'not-applied',
    'The lock file is not a SQLite database. Check the path, and use a separate file for locks.',
  ],
];

/** Classifies an error of a SQLite driver. */
export function diagnoseSqlite(error: unknown): Diagnosis {
  return diagnose(error, RULES);
}
