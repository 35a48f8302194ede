import type { DriverError } from '../../sql-common/diagnosis.js';

type Fields = Readonly<Record<string, unknown>>;

/** The names that mysql2 gives to the server's error numbers. Prisma reports only the number. */
const MYSQL_CODES: Fields = {
  1020: 'ER_CHECKREAD',
  1054: 'ER_BAD_FIELD_ERROR',
  1142: 'ER_TABLEACCESS_DENIED_ERROR',
  1146: 'ER_NO_SUCH_TABLE',
  1205: 'ER_LOCK_WAIT_TIMEOUT',
  1213: 'ER_LOCK_DEADLOCK',
  1792: 'ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION',
};

/** Prisma's own codes for a failed connection, as those of a socket. */
const PRISMA_CODES: Fields = {
  P1001: 'ECONNREFUSED',
  P1002: 'ETIMEDOUT',
  P1008: 'ETIMEDOUT',
  P1017: 'ECONNRESET',
  DatabaseNotReachable: 'ECONNREFUSED',
  SocketTimeout: 'ETIMEDOUT',
  ConnectionClosed: 'ECONNRESET',
};

const getFields = (value: unknown): Fields => Object(value) as Fields;

/** Returns the rows of a result that has the form `rows`, `{ rows }` or `[rows, fields]`. */
export function getRows(result: unknown): Fields[] {
  const outer = getFields(result)['rows'] ?? result;
  const rows: unknown = Array.isArray(outer) && Array.isArray(outer[0]) ? outer[0] : outer;
  return Array.isArray(rows) ? rows.map(getFields) : [];
}

export function getFirstRow(result: unknown): Fields {
  return getRows(result)[0] ?? {};
}

/**
 * Returns the driver's error, which Prisma, Drizzle and Sequelize wrap in their own.
 *
 * @param trustsCause `false` for an error that the application may have wrapped. Only Drizzle's `cause` then counts.
 */
export function findDriverError(error: unknown, { trustsCause = true } = {}): DriverError {
  const { original, cause, query } = getFields(error);
  return (
    findPrismaError(getFields(error)) ??
    getFields(original ?? (trustsCause || query !== undefined ? cause : undefined) ?? error)
  );
}

/** Prisma 7 attaches the error of its adapter. The engine of Prisma 5 and 6 reports only a code and a message. */
function findPrismaError({ code, errorCode, meta, message }: Fields): DriverError | undefined {
  const { originalCode, originalMessage, kind } = getFields(getFields(getFields(meta)['driverAdapterError'])['cause']);
  const engine = code === 'P2010' ? getFields(meta) : {};
  const serverCode = originalCode ?? engine['code'];
  if (typeof serverCode === 'string')
    return { code: MYSQL_CODES[serverCode] ?? serverCode, message: originalMessage ?? engine['message'] };
  const socketCode = PRISMA_CODES[String(kind)] ?? PRISMA_CODES[String(code ?? errorCode)];
  return socketCode === undefined ? undefined : { code: socketCode, message };
}
