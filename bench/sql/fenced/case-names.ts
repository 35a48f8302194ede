// The performance page finds the saved results by these names.
import { NESTJS_LOCKED } from '../../support/subject.js';

export const ROW_LOCK = 'FOR UPDATE';
export const ADVISORY_LOCKS = { postgres: 'pg_advisory_xact_lock', mariadb: 'GET_LOCK' } as const;
export const SET_NX = 'SET NX';
export const onTypeorm = (name: string): string => `${name}, TypeORM`;
export const WITH_TYPEORM = onTypeorm(NESTJS_LOCKED);
export const IN_DATABASE = `${NESTJS_LOCKED}, lock in the database`;
export const CPU_METRICS = { sale: 'CPU µs per sale', read: 'CPU µs per unlocked read' } as const;
/** The number of processes in the sale without contention. */
export const NEW_PRODUCT_PROCESSES = 4;
