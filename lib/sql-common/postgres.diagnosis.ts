import { diagnose, type DiagnosisRules, type Diagnosis } from './diagnosis.js';

const RIVAL = 'Others were quicker all the time. Keep transactions on this table short.';
const CUT = 'The connection to PostgreSQL was cut.';
const FULL = 'PostgreSQL accepts no connection just now.';
const SILENT = 'PostgreSQL did not answer in time. Check its load and the network.';

/** By SQLSTATE, a class of them, or a message of the driver's own, which have none. */
const KNOWN: DiagnosisRules = [
  [/^Query read timeout/, 'link', 'unknown', SILENT],
  [/^timeout exceeded when trying to connect|connection timeout/, 'link', 'not-applied', SILENT],
  [/^Connection terminated/, 'link', 'unknown', CUT],
  // Before anything is written.
  [/^Client has encountered a connection error|^Client was closed/, 'link', 'not-applied', CUT],
  [/does not support SSL/, 'fault', 'not-applied', 'PostgreSQL offers no TLS, and the options ask for it.'],
  ['40001 40P01 55P03', 'rival', 'not-applied', RIVAL],
  ['57P01 57P02 08006 08003 08P01', 'link', 'unknown', CUT],
  ['57P03 57P05 08 53300', 'link', 'not-applied', FULL],
  [
    '25006',
    'link',
    'not-applied',
    'PostgreSQL is read-only: a standby, or a fail-over under way. Connect to the primary.',
  ],
  ['53100', 'fault', 'not-applied', 'The disk of PostgreSQL is full. Free some space.'],
  [
    '42P01',
    'unprepared',
    'not-applied',
    'The lock table does not exist. Run the migration CreateLocks1767225600000 or the DDL of lockTableDdl(), or let it be made: `createTable: true`.',
  ],
  ['3F000', 'fault', 'not-applied', 'The schema of the lock table does not exist. Check `schema`.'],
  [
    '42703',
    'fault',
    'not-applied',
    'The lock table has other columns. Let it be made anew by the migration of this version.',
  ],
  [
    '42501',
    'fault',
    'not-applied',
    'The role may not use the lock table. It needs SELECT, INSERT, UPDATE and DELETE on it.',
  ],
  ['28', 'fault', 'not-applied', 'PostgreSQL refuses the credentials. Check user, password and pg_hba.conf.'],
  ['3D000', 'fault', 'not-applied', 'The database does not exist. Check its name.'],
  ['22021 22P05', 'fault', 'not-applied', 'The database cannot keep this key: its encoding is not UTF8.'],
  ['DriverPackageNotInstalledError', 'fault', 'not-applied', 'The driver is not installed: npm install pg'],
  // Supabase's pooler has one code for whatever it refuses, XX000, which is an internal error elsewhere.
  [
    /max client(s| connections) reached|circuit ?breaker|unable to check out connection from the pool/i,
    'link',
    'not-applied',
    FULL,
  ],
];

/** What an error of pg means. */
export function diagnosePostgres(error: unknown): Diagnosis {
  return diagnose(error, KNOWN);
}
