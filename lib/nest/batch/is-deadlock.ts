import { getFields } from '../../fencing/check/result-rows.js';
import { decodePrismaError } from '../../fencing/clients/prisma/prisma.errors.js';

/** The codes of PostgreSQL, and of MySQL and MariaDB. */
const DEADLOCK_CODES = new Set<unknown>(['40P01', 'ER_LOCK_DEADLOCK']);
/** The engine of Prisma 6 reports a deadlock of MySQL as a write conflict, without the server's code. */
const PRISMA_CONFLICT = 'P2034';
/** A chain of causes can be circular. */
const MAX_DEPTH = 10;

/** Returns whether the database has reported a deadlock. The client and the application may have wrapped its error. */
export function isDeadlock(thrown: unknown): boolean {
  let error = thrown;
  for (let depth = 0; depth < MAX_DEPTH && error !== undefined; depth++) {
    const { code, driverError, original, cause } = getFields(error);
    const serverCode = decodePrismaError(error)?.code ?? code;
    if (DEADLOCK_CODES.has(serverCode) || serverCode === PRISMA_CONFLICT) return true;
    // TypeORM, Sequelize and all others.
    error = driverError ?? original ?? cause;
  }

  return false;
}
