import type { DataSource } from 'typeorm';
import { parseEngineName } from '../../sql-common/engine.js';
import { quoteFenceTable } from '../fence.options.js';
import { findFenceMessage, diagnoseFenceError } from './fence.diagnosis.js';

const SUPPORTED_TYPES: readonly string[] = ['postgres', 'mysql', 'mariadb', 'better-sqlite3'];

/**
 * Queries the default fence table, without reading or locking a row.
 *
 * @returns what is wrong with the table and how to fix it. `undefined` if the table is usable, or if the database cannot
 * be queried at the moment
 */
export async function findFenceTableProblem(dataSource: DataSource): Promise<string | undefined> {
  // The application may initialise its DataSource later, and a test may provide a mock.
  if (!dataSource.isInitialized || !SUPPORTED_TYPES.includes(dataSource.options.type)) return undefined;
  const { options } = dataSource;
  const table = {
    engine: parseEngineName(options.type),
    schema: options.type === 'postgres' ? options.schema : undefined,
  };
  try {
    await dataSource.query(`SELECT resource, backend, token, raised FROM ${quoteFenceTable(table)} WHERE 1 = 0`);
    return undefined;
  } catch (error) {
    const { kind } = diagnoseFenceError(table.engine, error);
    return kind === 'unprepared' || kind === 'permanent' ? findFenceMessage(error, table) : undefined;
  }
}
