import type { MigrationInterface, QueryRunner } from 'typeorm';
import { fenceTableDdl } from '../../fencing/check/fence.ddl.js';
import { DEFAULT_FENCE_TABLE } from '../../fencing/check/fence.options.js';
import type { SqlEngineName } from '../../sql-common/engine.js';
import { validateTableName } from '../../sql-common/table-name.js';
import { getDataSource } from '../../fencing/clients/typeorm/data-source.js';
import { dropTable } from './drop-table.js';

/**
 * A migration that creates the fence table. Add this class to the `migrations` of your DataSource. The table belongs in
 * the database that your fenced transactions write to, which can differ from the lock backend.
 */
export class CreateFences1767225600001 implements MigrationInterface {
  /** The name that TypeORM records in its migrations table. */
  readonly name: string = 'CreateFences1767225600001';
  /** To use another table name, extend this class and override this property. */
  protected readonly table: string | undefined = undefined;

  /** Creates the fence table. */
  async up(runner: QueryRunner): Promise<void> {
    const { options } = getDataSource(runner);
    const schema = options.type === 'postgres' ? options.schema : undefined;
    await runner.query(fenceTableDdl(options.type as SqlEngineName, this.table, schema));
  }

  /** Drops the fence table. */
  async down(runner: QueryRunner): Promise<void> {
    await dropTable(runner, validateTableName(this.table ?? DEFAULT_FENCE_TABLE));
  }
}
