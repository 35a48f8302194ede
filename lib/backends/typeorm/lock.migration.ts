import type { MigrationInterface, QueryRunner } from 'typeorm';
import { validateTableName } from '../../sql-common/table-name.js';
import { lockTableDdl } from '../sql/sql.ddl.js';
import { getDataSource } from '../../fencing/typeorm/data-source.js';

/** Creates the lock table as one of the application's own migrations: list it in the DataSource's `migrations`. */
export class CreateLocks1767225600000 implements MigrationInterface {
  readonly name = 'CreateLocks1767225600000';
  /** Another table name: extend this class. */
  protected readonly table: string | undefined = undefined;

  async up(runner: QueryRunner): Promise<void> {
    const { type, schema } = getDataSource(runner).options as { readonly type: string; readonly schema?: string };
    await runner.query(lockTableDdl(type, this.table, schema));
  }

  async down(runner: QueryRunner): Promise<void> {
    const { schema } = getDataSource(runner).options as { readonly schema?: string };
    const table = validateTableName(this.table);
    await runner.dropTable(schema === undefined ? table : `${schema}.${table}`, true);
  }
}
