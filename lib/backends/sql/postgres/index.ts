export { lockTableDdl } from '../sql.ddl.js';
export { markTableDdl } from '../marks/mark-table.ddl.js';
export { postgres } from './postgres.factory.js';
export type { PostgresOptions } from './postgres.options.js';
