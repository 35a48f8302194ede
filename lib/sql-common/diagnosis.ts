/** What an error of a database means. */
export interface Diagnosis {
  /**
   * `rival`: somebody else was quicker (busy, deadlock, serialization failure), the same again may well succeed at once;
   * `link`: the server or the way to it is away, and may be back in a moment; `unprepared`: the table is not there yet;
   * `fault`: repeating it is of no use.
   */
  readonly kind: 'rival' | 'link' | 'unprepared' | 'fault';
  /** Whether the statement certainly did nothing, or may have been applied. A `rival` or a `fault` mostly did nothing. */
  readonly outcome: 'not-applied' | 'unknown';
  /** What happened and what to do; no path, no credential. */
  readonly message: string;
}

type Entry = readonly [
  sign: string | RegExp,
  trouble: Diagnosis['kind'],
  outcome: Diagnosis['outcome'],
  message: string,
];

/**
 * By the error's code, its number or its name, or what one of them begins with; several are separated by blanks. A RegExp looks at
 * the message, where a code says too little. The first that fits counts.
 */
export type DiagnosisRules = readonly Entry[];

export const UNTRUSTED_TLS_MESSAGE =
  'The database offers no TLS that this process trusts. Check the name of the host, and give its certificate authority in the `ssl` option.';

/** Somebody has changed a row between two statements. */
export class RowChangedError extends Error {
  override readonly name = 'OvertakenError';
}

/** Our own, and those of Node's sockets and resolver: the same under every driver. */
const COMMON: DiagnosisRules = [
  ['OvertakenError', 'rival', 'not-applied', 'Others who share this key were quicker all the time.'],
  [
    'ECONNREFUSED ENOTFOUND EAI_AGAIN EHOSTUNREACH ENETUNREACH EHOSTDOWN',
    'link',
    'not-applied',
    'The database cannot be reached. Check host, port and network.',
  ],
  ['ECONNRESET EPIPE ETIMEDOUT ECONNABORTED', 'link', 'unknown', 'The connection to the database was cut.'],
  ['CERT ERR_TLS DEPTH_ZERO SELF_SIGNED UNABLE_TO_ ERR_SSL', 'fault', 'not-applied', UNTRUSTED_TLS_MESSAGE],
];

/** Finds an error, also inside TypeORM's QueryFailedError, among what is known of an engine. */
export function diagnose(error: unknown, known: DiagnosisRules): Diagnosis {
  const { code, errno, name, message: text } = unwrapDriverError(error);
  const codes = [code, errno, name].filter((given) => given !== undefined).map(String);
  const fits = (sign: string | RegExp): boolean =>
    typeof sign === 'string'
      ? sign.split(' ').some((prefix) => codes.some((given) => given.startsWith(prefix)))
      : sign.test(String(text));
  const entry = [...known, ...COMMON].find(([sign]) => fits(sign));
  if (entry === undefined) {
    return {
      kind: 'fault',
      outcome: 'not-applied',
      message: `The lock store failed with ${String(codes[0])}. The cause tells more.`,
    };
  }
  const [, trouble, outcome, message] = entry;
  return { kind: trouble, outcome, message };
}

/** As drivers throw them. */
export interface DriverError {
  readonly code?: unknown;
  /** The number that MySQL and MariaDB have for it. */
  readonly errno?: unknown;
  readonly sqlState?: unknown;
  readonly name?: unknown;
  readonly message?: unknown;
}

/** What the driver has thrown, also inside TypeORM's error. */
export function unwrapDriverError(error: unknown): DriverError {
  const { driverError = error } = Object(error) as { driverError?: unknown };
  return Object(driverError) as DriverError;
}
