import { diagnose, type DiagnosisRules, type Diagnosis } from './diagnosis.js';
import { describeMissingTable } from './missing-table.js';
import { ROW_SECURITY_ADVICE, ROW_SECURITY_ERROR } from './row-security.js';

const CONFLICT =
  'The statement kept conflicting with other transactions until it timed out. Keep transactions on this table short.';
const CONNECTION_LOST = 'The connection to PostgreSQL was lost. Check the server and the network.';
const NOT_ACCEPTING =
  'PostgreSQL is not accepting connections. It may be starting or stopping, or have reached its connection limit.';
const READ_ONLY = 'PostgreSQL is read-only: it is a standby, or a failover is in progress. Connect to the primary.';
const TIMED_OUT = 'PostgreSQL did not reply in time. Check its load and the network, or increase `operationTimeout`.';

/** The message of pg when its `query_timeout` has passed. */
export const QUERY_TIMEOUT_ERROR = /^Query read timeout/;
/** A standby refuses this isolation level before any write, with the general SQLSTATE of an unsupported feature. */
export const SERIALIZABLE_ON_STANDBY_ERROR = /^cannot use serializable mode in a hot standby/;

/** By SQLSTATE or SQLSTATE class. The errors of pg itself have no code, and are matched by message. */
const RULES: DiagnosisRules = [
  [QUERY_TIMEOUT_ERROR, 'connection', 'unknown', TIMED_OUT],
  [/^timeout exceeded when trying to connect|connection timeout/, 'connection', 'not-applied', TIMED_OUT],
  [/^Connection terminated/, 'connection', 'unknown', CONNECTION_LOST],
  // pg throws these before it sends the statement.
  [/^Client has encountered a connection error|^Client was closed/, 'connection', 'not-applied', CONNECTION_LOST],
  [
    /does not support SSL/,
    'permanent',
    'not-applied',
    'The options require TLS, but the PostgreSQL server does not support it. Enable TLS on the server, or change `sslmode` or `ssl`.',
  ],
  ['40001 40P01 55P03', 'conflict', 'not-applied', CONFLICT],
  ['57P01 57P02 08006 08003 08P01', 'connection', 'unknown', CONNECTION_LOST],
  ['57P03 57P05 08 53300', 'connection', 'not-applied', NOT_ACCEPTING],
  ['25006', 'connection', 'not-applied', READ_ONLY],
  [SERIALIZABLE_ON_STANDBY_ERROR, 'connection', 'not-applied', READ_ONLY],
  ['53100', 'connection', 'not-applied', "The PostgreSQL server's disk is full. Free some space."],
  ['53200', 'connection', 'not-applied', 'The PostgreSQL server is out of memory. Check its load and its log.'],
  [
    '57014',
    'connection',
    'not-applied',
    "PostgreSQL cancelled the statement, probably because of `statement_timeout`. Check the server's load, and that no transaction blocks the table.",
  ],
  [
    '25P04',
    'connection',
    'unknown',
    "PostgreSQL closed the connection because of `transaction_timeout`. Check the server's load, and that no transaction blocks the table.",
  ],
  [
    'PasswordFunctionError',
    'connection',
    'not-applied',
    "The `password` function of the PostgreSQL connection failed. Check the service that provides the password, and see the error's `cause`.",
  ],
  [
    '42P01',
    'unprepared',
    'not-applied',
    (driverMessage) => describeMissingTable(driverMessage, { hasCreateOption: true }),
  ],
  [
    '3F000',
    'permanent',
    'not-applied',
    'The schema of the lock table does not exist. Create it, or check the `schema` option.',
  ],
  [
    '42703',
    'permanent',
    'not-applied',
    'The lock table does not have the expected columns. Check the `table` option, or recreate the table with the SQL from lockTableDdl().',
  ],
  [
    ROW_SECURITY_ERROR,
    'permanent',
    'not-applied',
    `Row-level security rejects writes to the lock table or the marks table. ${ROW_SECURITY_ADVICE}`,
  ],
  [
    '42501',
    'permanent',
    'not-applied',
    'The database role may not use the lock table or the marks table. Grant SELECT, INSERT, UPDATE and DELETE on the table.',
  ],
  [
    '28',
    'permanent',
    'not-applied',
    'PostgreSQL rejected the credentials. Check the user name, the password and pg_hba.conf.',
  ],
  ['3D000', 'permanent', 'not-applied', 'The database does not exist. Check its name.'],
  [
    '22021 22P05',
    'permanent',
    'not-applied',
    'The database cannot store this key because its encoding is not UTF8. Use a UTF8 database.',
  ],
  [
    'DriverPackageNotInstalledError',
    'permanent',
    'not-applied',
    'The PostgreSQL driver is not installed. Run: npm install pg',
  ],
  // Matched by message, because Supabase's pooler reports every refusal as XX000, which otherwise means an internal
  // error.
  [
    /max client(s| connections) reached|circuit ?breaker|unable to check out connection from the pool/i,
    'connection',
    'not-applied',
    NOT_ACCEPTING,
  ],
];

/** Classifies an error of pg. */
export function diagnosePostgres(error: unknown): Diagnosis {
  return diagnose(error, RULES);
}
