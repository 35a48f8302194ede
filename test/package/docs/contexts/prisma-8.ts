export * from './any.js';
export type { PostgresClient as Db } from '../type-stubs/@prisma__orm-postgres__runtime.js';

export declare const contract: object;
