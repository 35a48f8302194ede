import type { BaseEntity, DataSource } from 'typeorm';
import { ignoreErrors } from '../../../core/util/ignore-errors.js';
import { findOwnTransaction } from './current-transaction.js';
import { getDataSource } from './data-source.js';
import { QueryMonitor } from './query.monitor.js';

/**
 * Call this before the second DataSource for SQLite's transactions is initialised (see sqlite.connection.ts). TypeORM
 * binds Active Record classes to the DataSource that was initialised last. On the second one, the queries of all
 * callers would run in whichever transaction is open.
 *
 * @returns a function that restores the current bindings
 */
export function saveActiveRecord(dataSource: DataSource): () => void {
  const bindings = dataSource.entityMetadatas
    .map(({ target }) => target as typeof BaseEntity)
    .filter((entity) => typeof entity.useDataSource === 'function')
    // `getRepository()` throws if the class is not bound.
    .map((entity) => ({ entity, source: ignoreErrors(() => getDataSource(entity.getRepository().manager)) }));

  return () => {
    for (const { entity, source } of bindings) {
      entity.useDataSource(source === dataSource ? followTransactions(source) : (source ?? null));
    }
  };
}

/** Active Record uses its caller's transaction even without `joinRepositories`. Any other write would find the file locked. */
function followTransactions(dataSource: DataSource): DataSource {
  const getRepository = (entity: typeof BaseEntity): unknown => {
    const manager = findOwnTransaction(dataSource);
    return (manager && !QueryMonitor.of(manager.queryRunner)?.joined ? manager : dataSource).getRepository(entity);
  };

  return Object.create(dataSource, { getRepository: { value: getRepository } }) as DataSource;
}
