import type { MigrationInterface, QueryRunner } from 'typeorm';
import { checkedTable } from '../../sql-common/table-name.js';
import { lockTableDdl } from '../sql/sql.ddl.js';
import { dataSourceOf } from '../../fencing/typeorm/data-source-of.js';

/** Creates the lock table as one of the application's own migrations: list it in the DataSource's `migrations`. */
export class CreateLocks1767225600000 implements MigrationInterface {
  readonly name = 'CreateLocks1767225600000';
  /** Another table name: extend this class. */
  protected readonly table: string | undefined = undefined;

  async up(runner: QueryRunner): Promise<void> {
    const { type, schema } = dataSourceOf(runner).options as { readonly type: string; readonly schema?: string };
    await runner.query(lockTableDdl(type, this.table, schema));
  }

  async down(runner: QueryRunner): Promise<void> {
    const { schema } = dataSourceOf(runner).options as { readonly schema?: string };
    const table = checkedTable(this.table);
    await runner.dropTable(schema === undefined ? table : `${schema}.${table}`, true);
  }
}
