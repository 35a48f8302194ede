// The performance page finds the saved results by these names.
import { NESTJS_LOCKED } from '../../support/subject.js';

export const ROW_LOCK = 'FOR UPDATE';
export const ADVISORY_LOCKS = { postgres: 'pg_advisory_xact_lock', mariadb: 'GET_LOCK' } as const;
export const SET_NX = 'SET NX';
export const WITH_TYPEORM = `${NESTJS_LOCKED}, TypeORM`;
export const IN_DATABASE = `${NESTJS_LOCKED}, lock in the database`;
