import { LockBackendError } from '../../core/contract/errors.js';

/** The error codes of Cassandra's native protocol. */
const UNAVAILABLE = 0x1000;
const SYNTAX_ERROR = 0x2000;
const UNAUTHORIZED = 0x2100;
const INVALID = 0x2200;

/** The application's client may come from another copy of the driver, so errors are recognised by their properties. */
interface DriverError {
  readonly name?: string;
  readonly message?: string;
  readonly code?: number | string;
  /** `NoHostAvailableError` only: the failure of each node. */
  readonly innerErrors?: Readonly<Record<string, unknown>> | null;
}

/**
 * Classifies a driver error. An error only counts as `not-applied` if no node can have started the statement.
 *
 * @param table the name of the lock table, for the message
 */
export function toBackendError(cause: unknown, table: string): LockBackendError {
  const error = asDriverError(cause);
  const nodeErrors = Object.values(error.innerErrors ?? {}).map(asDriverError);
  const rejected = { backend: 'cassandra', outcome: 'not-applied' } as const;

  // These errors contain the user name, so they are not kept as the cause.
  const denial = [error, ...nodeErrors].find(
    ({ name, code }) => name === 'AuthenticationError' || code === UNAUTHORIZED,
  );
  if (denial) return new LockBackendError(...describeDenial(denial, table));

  if (error.name === 'NoHostAvailableError') {
    const codes = new Set(nodeErrors.flatMap(({ code }) => (typeof code === 'string' ? [code] : [])));
    const reasons = codes.size === 0 ? '' : ` (${[...codes].join(', ')})`;
    const message = `No Cassandra node is reachable${reasons}. Check the hosts, the port and the TLS settings.`;
    return new LockBackendError(message, { ...rejected, transient: true, cause });
  }

  if (error.name === 'ArgumentError') {
    return new LockBackendError(`The Cassandra client has an invalid option: ${error.message}`, { ...rejected, cause });
  }

  if (error.code === INVALID || error.code === SYNTAX_ERROR) {
    const missing = describeMissingSchema(error, table);
    const message = missing ?? `Cassandra rejected a statement on ${table}. Compare the table with lockTableCql().`;
    return new LockBackendError(message, { ...rejected, unprepared: missing !== undefined, cause });
  }

  // Even "unavailable" can be reported in the last phase of a lightweight transaction, after the write was accepted.
  const message =
    error.code === UNAVAILABLE
      ? `Cassandra cannot reach a majority of the replicas of ${table}. Check that the nodes are up.`
      : 'A Cassandra request failed or timed out.';
  return new LockBackendError(message, { backend: 'cassandra', outcome: 'unknown', transient: true, cause });
}

function describeDenial(
  { code, message = '' }: DriverError,
  table: string,
): ConstructorParameters<typeof LockBackendError> {
  const context = { backend: 'cassandra', outcome: 'not-applied' } as const;

  if (/Unable to perform auth/.test(message)) {
    return ['Cassandra cannot read its roles. Check that the nodes are up.', { ...context, transient: true }];
  }

  if (code !== UNAUTHORIZED) return ['Cassandra rejected the login. Check the user name and the password.', context];
  return [
    `The Cassandra role lacks a permission for ${table}. ` +
      'Grant it SELECT and MODIFY on the table, and for `createTable` also CREATE on the keyspace.',
    context,
  ];
}

/** Recognises the messages of Cassandra 4.0 and later, which have no code of their own. */
function describeMissingSchema({ message = '' }: DriverError, table: string): string | undefined {
  if (/^keyspace \S+ does(n't| not) exist/i.test(message)) {
    return `The keyspace of the lock table ${table} does not exist. Create it with CREATE KEYSPACE.`;
  }

  if (/^(table \S+ does not exist|unconfigured table)/i.test(message)) {
    return `The lock table ${table} does not exist. Set \`createTable: true\`, or create it with the CQL from lockTableCql().`;
  }

  return undefined;
}

function asDriverError(error: unknown): DriverError {
  return Object(error) as DriverError;
}
