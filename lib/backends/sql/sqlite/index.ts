/**
 * The backend for processes that share a SQLite file on one machine.
 *
 * @packageDocumentation
 */

export { sqlite } from './sqlite.factory.js';
export type { SqliteOptions } from './sqlite.options.js';
