import { inspect } from 'node:util';
import { MongoNetworkError, MongoServerError, MongoWriteConcernError } from 'mongodb';
import { toBackendError } from '../../../../lib/backends/mongodb/mongodb.errors.js';

const serverError = (code: number, message = 'refused') => new MongoServerError({ code, message });
const writeConcernError = (code: number) =>
  new MongoWriteConcernError({ ok: 1, writeConcernError: { code, errmsg: 'failed' }, value: { text: 'job data' } });
const named = (name: string, message = '') => Object.assign(new Error(message), { name });

describe('errors of the MongoDB driver', () => {
  it.each([
    ['a network error', new MongoNetworkError('connection closed')],
    ['a timeout', named('MongoOperationTimeoutError')],
    ['a missing primary', named('MongoServerSelectionError')],
    ['a step-down', serverError(10_107)],
    ['a race between two upserts', serverError(11_000)],
    ['a write concern timeout', writeConcernError(64)],
    ['a timeout between servers', serverError(202)],
    ['a server that is temporarily unavailable', serverError(365)],
    ['exhausted resources', serverError(402)],
    ["a timeout in a router's connection pool", serverError(407)],
    ['throttling by Cosmos DB', serverError(16_500)],
    ['the label RetryableError', new MongoServerError({ code: 8, errorLabels: ['RetryableError'] })],
    ['the label RetryableWriteError', new MongoServerError({ code: 8, errorLabels: ['RetryableWriteError'] })],
    ['the label SystemOverloadedError', new MongoServerError({ code: 8, errorLabels: ['SystemOverloadedError'] })],
    ['a value that is not an error', undefined],
  ])('treats %s as transient, with an unknown outcome', (_, error) => {
    expect(toBackendError(error, 'locks')).toMatchObject({ backend: 'mongodb', transient: true, outcome: 'unknown' });
  });

  it.each([
    [serverError(13), "lacks privileges on the collection 'locks'"],
    [serverError(18), 'rejected the credentials'],
    [serverError(8000, 'bad auth : Authentication failed.'), 'rejected the credentials'],
    [serverError(8000, 'Authentication failed.'), 'rejected the credentials'],
    [serverError(8000, 'user is not allowed to do action [update] on [shop.locks]'), 'lacks privileges'],
    [serverError(8000, 'this command is not supported'), 'the error code 8000'],
    [serverError(115), 'Use MongoDB 4.4 or later'],
    [named('MongoServerSelectionError', 'Server reports maximum wire version 7'), 'Use MongoDB 4.4 or later'],
    [named('MongoNotConnectedError'), 'has been closed'],
    [named('MongoMissingDependencyError'), 'connection settings'],
  ])('treats %s as permanent: %s', (error, message) => {
    const expected = { transient: false, outcome: 'not-applied', message: expect.stringContaining(message) };
    expect(toBackendError(error, 'locks')).toMatchObject(expected);
  });

  it.each([
    ['a full disk', serverError(14_031)],
    ['blocked writes', serverError(371)],
    ['an exceeded Atlas quota', serverError(8000, 'you are over your space quota, using 513 MB of 512 MB')],
  ])('treats %s as an outage', (_, error) => {
    const expected = { transient: true, outcome: 'not-applied', message: expect.stringContaining('rejects writes') };
    expect(toBackendError(error, 'locks')).toMatchObject(expected);
  });

  it('does not claim that a write with an unsatisfiable write concern had no effect', () => {
    expect(toBackendError(writeConcernError(100), 'locks')).toMatchObject({ transient: false, outcome: 'unknown' });
  });

  it.each([serverError(13, 'not authorized to execute command { text: "job data" }'), writeConcernError(64)])(
    'removes the command and the document from %s',
    (cause) => {
      const error = toBackendError(cause, 'locks');
      expect(error.cause).toMatchObject({ name: cause.name, code: cause.code });
      expect(inspect(error, { depth: Infinity, showHidden: true })).not.toContain('job data');
    },
  );
});
