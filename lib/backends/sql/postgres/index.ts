export { lockTableDdl, markTableDdl } from '../sql.ddl.js';
export { postgres } from './postgres.factory.js';
export type { PostgresOptions } from './postgres.options.js';
