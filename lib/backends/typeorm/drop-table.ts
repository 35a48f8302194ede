import type { QueryRunner } from 'typeorm';
import { getDataSource } from '../../fencing/clients/typeorm/data-source.js';

/** Drops a table in the schema of the data source, if it exists. */
export async function dropTable(runner: QueryRunner, table: string): Promise<void> {
  const { options } = getDataSource(runner);
  const configured = options.type === 'postgres' ? options.schema : undefined;
  // TypeORM 1 would look for the table in a schema named '', and drop nothing.
  const schema = configured === '' ? await runner.getCurrentSchema() : configured;
  await runner.dropTable(schema ? `${schema}.${table}` : table, true);
}
