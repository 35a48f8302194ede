/*
 * Classifies the errors of the SQL drivers, so that a caller knows whether to retry, whether the statement may have
 * been applied, and what to tell the user. Each engine has its own rules in `<engine>.diagnosis.ts`.
 */

/** The classification of a database error. */
export interface Diagnosis {
  /**
   * - `conflict`: a conflict with another transaction (busy, deadlock, serialisation failure). An immediate retry may
   *   succeed.
   * - `connection`: the server or the connection is unavailable, or the server is out of time or space. It may recover.
   * - `unprepared`: the table does not exist yet.
   * - `permanent`: a permanent failure that a retry cannot fix.
   */
  readonly kind: 'conflict' | 'connection' | 'unprepared' | 'permanent';
  /**
   * Whether the statement certainly had no effect, or may have been applied. Conflicts and permanent failures usually
   * had none.
   */
  readonly outcome: 'not-applied' | 'unknown';
  /** What failed and how to fix it. It never contains a path or a credential. */
  readonly message: string;
}

type DiagnosisRule = readonly [
  pattern: string | RegExp,
  kind: Diagnosis['kind'],
  outcome: Diagnosis['outcome'],
  message: string | ((driverMessage: unknown) => string),
];

/**
 * The first matching rule applies. A string pattern is a space-separated list of prefixes of the error's `code`,
 * `errno` or `name`. A RegExp is tested against the error's message, for cases where the code is not specific enough.
 */
export type DiagnosisRules = readonly DiagnosisRule[];

export const UNTRUSTED_TLS_MESSAGE =
  "The TLS connection to the database failed, probably because its certificate is not trusted. Check the host name, and set the CA certificate in the `ssl` option or in the URL's TLS parameters.";

/** Another process changed a row between two statements of one operation. The operation can be retried. */
export class RowChangedError extends Error {
  override readonly name = 'RowChangedError';
}

/** A statement was not sent, because the server is still running earlier ones that have timed out. */
export class ServerStalledError extends Error {
  override readonly name = 'ServerStalledError';
}

/** The rules for every driver: errors of this library, and of Node.js sockets, DNS and TLS. */
const COMMON_RULES: DiagnosisRules = [
  [
    'RowChangedError',
    'conflict',
    'not-applied',
    'The update of a shared lock kept conflicting with other processes until it timed out. Retry, or reduce the contention for this key.',
  ],
  [
    'ServerStalledError',
    'connection',
    'not-applied',
    'The database is still running earlier lock statements that timed out. Look for a synchronous standby or replica that does not reply, or a transaction that locks the lock table or its rows.',
  ],
  [
    'ECONNREFUSED ENOTFOUND EAI_AGAIN EHOSTUNREACH ENETUNREACH EHOSTDOWN',
    'connection',
    'not-applied',
    'The database cannot be reached. Check the host, the port and the network.',
  ],
  [
    'ECONNRESET EPIPE ETIMEDOUT ECONNABORTED',
    'connection',
    'unknown',
    'The connection to the database was lost. Check the server and the network.',
  ],
  ['CERT ERR_TLS DEPTH_ZERO SELF_SIGNED UNABLE_TO_ ERR_SSL', 'permanent', 'not-applied', UNTRUSTED_TLS_MESSAGE],
];

/**
 * Classifies a driver's error by the engine's rules and then the common ones. TypeORM's QueryFailedError is unwrapped.
 */
export function diagnose(error: unknown, rules: DiagnosisRules): Diagnosis {
  const { code, errno, name, message: text } = unwrapDriverError(error);
  const codes = [code, errno, name].filter((value) => value !== undefined).map(String);
  const matches = (pattern: string | RegExp): boolean =>
    typeof pattern === 'string'
      ? pattern.split(' ').some((prefix) => codes.some((value) => value.startsWith(prefix)))
      : pattern.test(String(text));
  const rule = [...rules, ...COMMON_RULES].find(([pattern]) => matches(pattern));

  if (rule === undefined) {
    return {
      kind: 'permanent',
      outcome: 'not-applied',
      message: `The database operation failed with ${String(codes[0])}. See the error's \`cause\` for details.`,
    };
  }

  const [, kind, outcome, message] = rule;
  return { kind, outcome, message: typeof message === 'string' ? message : message(text) };
}

/** The fields that the drivers set on their errors. */
export interface DriverError {
  readonly code?: unknown;
  /** The error number of MySQL and MariaDB. */
  readonly errno?: unknown;
  readonly sqlState?: unknown;
  readonly name?: unknown;
  readonly message?: unknown;
}

/** Returns the driver's error, unwrapping TypeORM's error if necessary. */
export function unwrapDriverError(error: unknown): DriverError {
  const { driverError = error } = Object(error) as { driverError?: unknown };
  return Object(driverError) as DriverError;
}
