import { QueryFailedError } from 'typeorm';
import { diagnoseMysql } from '../../../../lib/sql-common/mysql.diagnosis.js';
import { diagnosePostgres } from '../../../../lib/sql-common/postgres.diagnosis.js';

const errorOf = (code: string): Error => Object.assign(new Error('secret'), { code });

describe.each([
  {
    engine: 'mariadb',
    diagnose: diagnoseMysql,
    rivals: ['ER_LOCK_DEADLOCK', 'ER_LOCK_WAIT_TIMEOUT', 'ER_CHECKREAD'],
  },
  { engine: 'postgres', diagnose: diagnosePostgres, rivals: ['40001', '40P01', '55P03'] },
])('$engine: what an error means', ({ diagnose, rivals }) => {
  it.each(rivals)(
    'R20, F52: %s: somebody else was quicker, nothing was done, and the same again may succeed',
    (code) => {
      const expected = { kind: 'conflict', outcome: 'not-applied' };
      expect(diagnose(errorOf(code))).toMatchObject(expected);
      expect(diagnose(new QueryFailedError('SELECT 1', [], errorOf(code)))).toMatchObject(expected);
    },
  );

  it('an error that nobody knows is no reason to try again, and is not repeated to others', () => {
    const { kind: trouble, message } = diagnose(errorOf('XX999'));
    expect(trouble).toBe('permanent');
    expect(message).not.toContain('secret');
  });
});

it('postgres: the words of a pooler count only where the code says nothing', () => {
  const missing = Object.assign(new Error('relation "circuitbreaker_locks" does not exist'), { code: '42P01' });
  expect(diagnosePostgres(missing).kind).toBe('unprepared');
});

/** As mysql2 tells what the server or TLS has said. */
const TOLD = {
  killed: { errno: 1927, message: 'Connection was killed' },
  idle: { code: 'ER_CLIENT_INTERACTION_TIMEOUT', errno: 4031, message: 'The client was disconnected by the server' },
  unready: {
    code: 'ER_UNKNOWN_COM_ERROR',
    errno: 1047,
    message: 'WSREP has not yet prepared node for application use',
  },
  unknown: { code: 'ER_UNKNOWN_COM_ERROR', errno: 1047, message: 'Unknown command' },
  gone: { code: 'HANDSHAKE_SSL_ERROR', message: 'Client network socket disconnected before secure TLS connection was' },
  untrusted: { code: 'HANDSHAKE_SSL_ERROR', message: 'self-signed certificate' },
};

describe('mariadb: errors whose name says too little', () => {
  it.each([
    ['a connection that was killed', TOLD.killed, 'connection', 'unknown', /was cut/],
    ['one that was idle for too long', TOLD.idle, 'connection', 'unknown', /was cut/],
    ['a node of Galera that is not ready', TOLD.unready, 'connection', 'not-applied', /not ready/],
    ['a command that the server does not know', TOLD.unknown, 'permanent', 'not-applied', /ER_UNKNOWN_COM_ERROR/],
    ['a server that goes during the TLS handshake', TOLD.gone, 'connection', 'unknown', /was cut/],
    ['a certificate that nobody vouches for', TOLD.untrusted, 'permanent', 'not-applied', /certificate authority/],
  ])('%s', (_what, told, trouble, outcome, message) => {
    const error = Object.assign(new Error(), told);
    const expected = { trouble, outcome, message: expect.stringMatching(message) };
    expect(diagnoseMysql(error)).toEqual(expected);
    expect(diagnoseMysql(new QueryFailedError('SELECT 1', [], error))).toEqual(expected);
  });
});
