import { QueryFailedError } from 'typeorm';
import { diagnoseMysql } from '../../../../lib/sql-common/mysql.diagnosis.js';
import { diagnosePostgres } from '../../../../lib/sql-common/postgres.diagnosis.js';

const createDriverError = (code: string): Error => Object.assign(new Error('secret'), { code });

describe.each([
  {
    engine: 'mariadb',
    diagnose: diagnoseMysql,
    conflictCodes: ['ER_LOCK_DEADLOCK', 'ER_LOCK_WAIT_TIMEOUT', 'ER_CHECKREAD'],
  },
  { engine: 'postgres', diagnose: diagnosePostgres, conflictCodes: ['40001', '40P01', '55P03'] },
])('$engine: error diagnosis', ({ diagnose, conflictCodes }) => {
  it.each(conflictCodes)('F52: classifies %s as a conflict that was not applied and can be retried', (code) => {
    const expected = { kind: 'conflict', outcome: 'not-applied' };
    expect(diagnose(createDriverError(code))).toMatchObject(expected);
    expect(diagnose(new QueryFailedError('SELECT 1', [], createDriverError(code)))).toMatchObject(expected);
  });

  it('classifies an unknown error as permanent, and does not echo its message', () => {
    const { kind, message } = diagnose(createDriverError('XX999'));
    expect(kind).toBe('permanent');
    expect(message).not.toContain('secret');
  });
});

it.each([
  ['53100', diagnosePostgres, /disk is full/],
  ['53200', diagnosePostgres, /out of memory/],
  ['57014', diagnosePostgres, /statement_timeout/],
  ['25P04', diagnosePostgres, /transaction_timeout/],
  ['ER_RECORD_FILE_FULL', diagnoseMysql, /disk is full/],
  ['ER_DISK_FULL', diagnoseMysql, /disk is full/],
  ['ER_OUT_OF_RESOURCES', diagnoseMysql, /out of memory/],
  ['ER_QUERY_TIMEOUT', diagnoseMysql, /max_execution_time/],
  ['1969', diagnoseMysql, /max_statement_time/],
])('classifies %s as an outage, and names its cause', (code, diagnose, message) => {
  expect(diagnose(createDriverError(code))).toMatchObject({
    kind: 'connection',
    message: expect.stringMatching(message),
  });
});

it("postgres: prefers the error code to message text that resembles a pooler's error", () => {
  const missing = Object.assign(new Error('relation "circuitbreaker_locks" does not exist'), { code: '42P01' });
  expect(diagnosePostgres(missing).kind).toBe('unprepared');
});

/** Server and TLS errors as mysql2 reports them. */
const DRIVER_ERRORS = {
  killed: { errno: 1927, message: 'Connection was killed' },
  idle: { code: 'ER_CLIENT_INTERACTION_TIMEOUT', errno: 4031, message: 'The client was disconnected by the server' },
  unready: {
    code: 'ER_UNKNOWN_COM_ERROR',
    errno: 1047,
    message: 'WSREP has not yet prepared node for application use',
  },
  unknown: { code: 'ER_UNKNOWN_COM_ERROR', errno: 1047, message: 'Unknown command' },
  interrupted: {
    code: 'HANDSHAKE_SSL_ERROR',
    message: 'Client network socket disconnected before secure TLS connection was',
  },
  untrusted: { code: 'HANDSHAKE_SSL_ERROR', message: 'self-signed certificate' },
};

describe('mariadb: errors with a missing or ambiguous code', () => {
  it.each([
    ['a killed connection', DRIVER_ERRORS.killed, 'connection', 'unknown', /connection to the database was lost/],
    ['an idle timeout', DRIVER_ERRORS.idle, 'connection', 'unknown', /connection to the database was lost/],
    ['a Galera node that is not ready', DRIVER_ERRORS.unready, 'connection', 'not-applied', /not ready/],
    ['an unknown command', DRIVER_ERRORS.unknown, 'permanent', 'not-applied', /ER_UNKNOWN_COM_ERROR/],
    [
      'a disconnect during the TLS handshake',
      DRIVER_ERRORS.interrupted,
      'connection',
      'unknown',
      /connection to the database was lost/,
    ],
    ['an untrusted certificate', DRIVER_ERRORS.untrusted, 'permanent', 'not-applied', /CA certificate/],
  ])('diagnoses %s', (_case, properties, kind, outcome, message) => {
    const error = Object.assign(new Error(), properties);
    const expected = { kind, outcome, message: expect.stringMatching(message) };
    expect(diagnoseMysql(error)).toEqual(expected);
    expect(diagnoseMysql(new QueryFailedError('SELECT 1', [], error))).toEqual(expected);
  });
});
