// Errors are recognised by name and code, because an application's client may come from another copy of the driver.

import { LockBackendError } from '../../core/contract/errors.js';

export const BACKEND_NAME = 'mongodb';

export const UNSUPPORTED_SERVER =
  'The server lacks a feature that the MongoDB backend needs: update pipelines with `$$NOW`, and majority writes. Use MongoDB 4.4 or later.';

const UNAUTHORIZED = 13;
const AUTHENTICATION_FAILED = 18;
const MAX_TIME_MS_EXPIRED = 50;
/** Atlas uses this code for many problems, which only the message tells apart. */
const ATLAS_ERROR = 8000;

/** FailedToParse, TypeMismatch, CommandNotSupported, InvalidPipelineOperator, and an unknown variable or stage. */
const UNSUPPORTED_CODES = new Set([9, 14, 115, 168, 17_276, 40_324]);

const TRANSIENT_CODES = new Set([
  // The network between servers, timeouts, and overload. The last code is the throttling of Cosmos DB.
  ...[6, 7, 24, 50, 64, 89, 202, 262, 365, 402, 407, 462, 9001, 16_500],
  // A shutdown, an election, or an interrupted operation.
  ...[91, 133, 134, 189, 10_107, 11_600, 11_601, 11_602, 13_435, 13_436],
  // A write conflict, and two upserts that race to insert the same document.
  ...[112, 11_000],
]);
/** UserWritesBlocked and OutOfDiskSpace. */
const WRITES_REJECTED_CODES = new Set([371, 14_031]);
/** An overloaded server can also end a command that has started. Each of these leaves the outcome unknown. */
const RETRYABLE_LABELS = ['RetryableError', 'RetryableWriteError', 'SystemOverloadedError'];

const CLOSED_CLIENT_ERRORS = new Set(['MongoNotConnectedError', 'MongoTopologyClosedError']);
const CONFIGURATION_ERRORS = new Set([
  ...['MongoAPIError', 'MongoInvalidArgumentError', 'MongoParseError'],
  ...['MongoMissingCredentialsError', 'MongoMissingDependencyError'],
]);

interface DriverError {
  readonly name?: unknown;
  readonly message?: unknown;
  readonly code?: unknown;
  hasErrorLabel?(label: string): boolean;
}

export function createPermanentError(message: string, cause?: Error): LockBackendError {
  return new LockBackendError(message, { backend: BACKEND_NAME, outcome: 'not-applied', cause });
}

/** Converts an error of the driver into an error that says how to fix the problem. */
export function toBackendError(error: unknown, collection: string): LockBackendError {
  if (error instanceof LockBackendError) return error;
  const cause = copyWithoutData(Object(error) as DriverError);
  const problem = describeSetupProblem(cause, collection);
  if (problem !== undefined) return createPermanentError(problem, cause);

  const context = { backend: BACKEND_NAME, cause };
  // A write concern fails after the primary has applied the write.
  const outcome = cause.name === 'MongoWriteConcernError' ? 'unknown' : 'not-applied';

  if (rejectsWrites(cause)) {
    const message = 'MongoDB currently rejects writes. Check its free disk space and its storage quota.';
    return new LockBackendError(message, { ...context, outcome, transient: true });
  }

  const isRetryable = RETRYABLE_LABELS.some((label) => (Object(error) as DriverError).hasErrorLabel?.(label));

  if (typeof cause.code === 'number' && !TRANSIENT_CODES.has(cause.code) && !isRetryable) {
    const message = `MongoDB rejected an operation on the collection '${collection}' with the error code ${String(cause.code)}. See the error's \`cause\`.`;
    return new LockBackendError(message, { ...context, outcome });
  }

  const message =
    'MongoDB did not confirm the operation. Check that the server is reachable. A replica set needs a primary and a majority of its members.';
  return new LockBackendError(message, { ...context, outcome: 'unknown', transient: true });
}

/** Whether the command was ended at its `maxTimeMS`, or by a client with `timeoutMS`. */
export function isTimeLimitExceeded(error: unknown): boolean {
  const { name, code } = Object(error) as DriverError;
  return code === MAX_TIME_MS_EXPIRED || name === 'MongoOperationTimeoutError';
}

/** Whether the server lacks a command, a stage or an operator. */
export function isUnsupported({ code }: DriverError): boolean {
  return UNSUPPORTED_CODES.has(code as number);
}

function rejectsWrites({ message, code }: Error & DriverError): boolean {
  return WRITES_REJECTED_CODES.has(code as number) || (code === ATLAS_ERROR && message.includes('space quota'));
}

function describeSetupProblem({ name, message, code }: Error & DriverError, collection: string): string | undefined {
  if (code === AUTHENTICATION_FAILED || (code === ATLAS_ERROR && /bad auth|authentication failed/i.test(message))) {
    return 'MongoDB rejected the credentials. Check the user name, the password and `authSource`.';
  }

  if (code === UNAUTHORIZED || (code === ATLAS_ERROR && message.includes('not allowed to do action'))) {
    return `The MongoDB user lacks privileges on the collection '${collection}', or no credentials were given. Grant the actions find, insert and update, or the role readWrite.`;
  }

  if (isUnsupported({ code }) || name === 'MongoCompatibilityError' || message.includes('wire version')) {
    return UNSUPPORTED_SERVER;
  }

  if (CLOSED_CLIENT_ERRORS.has(name)) {
    return 'The MongoDB client has been closed. Close it only after the locks have been released.';
  }

  if (CONFIGURATION_ERRORS.has(name) || code === 'ENOENT') {
    return "The MongoDB driver cannot use its connection settings. See the error's `cause`.";
  }

  return undefined;
}

/**
 * The server quotes the command in some messages, and the driver attaches the document to some errors. Neither belongs in
 * a log, so the copy has only the name, the code, and the message up to its first quoted document.
 */
function copyWithoutData({ name, message, code }: DriverError): Error & DriverError {
  const text = typeof message === 'string' ? message.replace(/\s*\{.*/s, '') : '';
  return Object.assign(new Error(text), typeof name === 'string' && { name }, code !== undefined && { code });
}
