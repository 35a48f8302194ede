import type { DataSource } from 'typeorm';
import { parseEngineName } from '../../../sql-common/engine.js';
import { findTableProblem } from '../../check/fence.diagnosis.js';

const SUPPORTED_TYPES: readonly string[] = ['postgres', 'mysql', 'mariadb', 'better-sqlite3'];

/** Returns what is wrong with the default fence table, if anything. */
export async function findFenceTableProblem(dataSource: DataSource): Promise<string | undefined> {
  // The application may initialise its DataSource later, and a test may provide a mock.
  if (!dataSource.isInitialized || !SUPPORTED_TYPES.includes(dataSource.options.type)) return undefined;
  const { options } = dataSource;
  const table = {
    engine: parseEngineName(options.type),
    schema: options.type === 'postgres' ? options.schema : undefined,
    typeorm: options,
  };
  return await findTableProblem(table, (sql) => dataSource.query(sql));
}
