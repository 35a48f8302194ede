export { lockTableDdl } from '../sql.ddl.js';
export { markTableDdl } from '../marks/mark-table.ddl.js';
export { mysql } from './mysql.factory.js';
export type { MysqlOptions } from './mysql.options.js';
