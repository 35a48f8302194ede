import driver from 'cassandra-driver';
import { toBackendError } from '../../../../lib/backends/cassandra/cassandra.errors.js';
import { findLeaks, SECRETS } from '../../../support/security/canary.js';

const { ArgumentError, AuthenticationError, NoHostAvailableError, OperationTimedOutError, ResponseError } =
  driver.errors;
const codes = driver.types.responseErrorCodes;

const TABLE = '"shop"."locks"';
const UNKNOWN = { outcome: 'unknown', transient: true, unprepared: false };
const RETRYABLE = { outcome: 'not-applied', transient: true, unprepared: false };
const PERMANENT = { outcome: 'not-applied', transient: false, unprepared: false };
const UNPREPARED = { outcome: 'not-applied', transient: false, unprepared: true };

const onEveryNode = (error: unknown): Error => new NoHostAvailableError({ '127.0.0.1:9042': error });
const socketError = (code: string): Error => Object.assign(new Error(code), { code });
const invalid = (message: string): Error => new ResponseError(codes.invalid, message);

describe('a Cassandra error', () => {
  it.each<[string, unknown, object, string]>([
    ['a write timeout', new ResponseError(codes.writeTimeout, ''), UNKNOWN, 'timed out'],
    ['a write failure', new ResponseError(codes.writeFailure, ''), UNKNOWN, 'failed'],
    ['an overloaded node', new ResponseError(codes.overloaded, ''), UNKNOWN, 'failed'],
    ['too few replicas', new ResponseError(codes.unavailableException, ''), UNKNOWN, 'majority'],
    ["the driver's timeout", new OperationTimedOutError(''), UNKNOWN, 'timed out'],
    ['a reset connection', socketError('ECONNRESET'), UNKNOWN, 'failed'],
    ['a value that is not an error', undefined, UNKNOWN, 'failed'],
    ['refused connections', onEveryNode(socketError('ECONNREFUSED')), RETRYABLE, 'reachable (ECONNREFUSED).'],
    ['nodes that are down', onEveryNode('Host considered as DOWN'), RETRYABLE, 'reachable.'],
    ['a closed client', new NoHostAvailableError(null), RETRYABLE, 'reachable.'],
    ['an unknown data centre', new ArgumentError('Datacenter x was not found.'), PERMANENT, 'Datacenter x'],
    ['a missing column', invalid('Undefined column name record'), PERMANENT, 'Compare the table with lockTableCql()'],
    ['a missing table', invalid('table locks does not exist'), UNPREPARED, `table ${TABLE} does not exist. Set`],
    ['an unconfigured table', invalid('unconfigured table locks'), UNPREPARED, '`createTable: true`'],
    ['a missing keyspace', invalid('keyspace shop does not exist'), UNPREPARED, 'CREATE KEYSPACE'],
    ['a missing keyspace in DDL', invalid("Keyspace 'shop' doesn't exist"), UNPREPARED, 'CREATE KEYSPACE'],
  ])('is classified for %s', (_, cause, classification, text) => {
    const error = toBackendError(cause, TABLE);
    expect(error).toMatchObject({ ...classification, message: expect.stringContaining(text) });
    expect(error.cause).toBe(cause);
  });

  it.each<[string, Error, object, string]>([
    ['a rejected login', onEveryNode(new AuthenticationError(`username ${SECRETS.plain}`)), PERMANENT, 'password'],
    ['a missing permission', new ResponseError(codes.unauthorized, `User ${SECRETS.plain}`), PERMANENT, 'MODIFY'],
    [
      'roles that cannot be read',
      onEveryNode(new AuthenticationError(`Unable to perform authentication: ${SECRETS.plain}`)),
      RETRYABLE,
      'cannot read its roles',
    ],
  ])('omits the user name for %s', (_, cause, classification, text) => {
    const error = toBackendError(cause, TABLE);
    expect(error).toMatchObject({ ...classification, message: expect.stringContaining(text) });
    expect(findLeaks(error)).toEqual([]);
  });
});
