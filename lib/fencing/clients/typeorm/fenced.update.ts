import {
  type EntityManager,
  type EntityMetadata,
  type EntityTarget,
  type FindOptionsWhere,
  type ObjectLiteral,
  type QueryDeepPartialEntity,
  type QueryRunner,
  type SelectQueryBuilder,
} from 'typeorm';
import { LockUsageError } from '../../../core/contract/errors.js';
import { getDefaultTokenField, toSingleToken } from '../../check/to-fencing-tokens.js';
import type { FencingToken } from '../../check/fencing-token.js';
import { castToBigInt } from '../../check/statement.js';
import type { SqlEngine } from '../../../sql-common/engine.js';
import { createView } from '../../transaction/client/create-view.js';
import { getDataSource } from './data-source.js';
import { JoinedRunner } from './joining/joined.runner.js';
import { rejectStaleToken } from '../../check/stale-token.js';

/** Options of {@link fencedUpdate}. */
export interface FencedUpdateOptions {
  /**
   * The entity property that stores the fencing token. It must map to a nullable `bigint` column. Defaults to `fence`,
   * or to `claimFence` for a claim.
   */
  readonly column?: string | undefined;
}

/**
 * Updates a row unless a newer lock holder has already written it. The fencing token is stored in a column of your own
 * table and checked by the UPDATE itself, so you need neither the fence table nor a transaction.
 *
 * Every writer of the row must use `fencedUpdate()` and lock the same key on the same backend. The column stores only
 * the token, not the kind of backend that issued it.
 *
 * @param lease A lease, a claim, or a token from `parseFencingToken()`. In a call with several keys,
 * pass `currentLease(key)`.
 * @param where Should match a single row. If it matches several and at least one is updated, rows with a higher token
 * are skipped silently.
 * @returns the number of rows that now contain `changes`, or 0 if no row matches `where`
 * @throws StaleTokenError if the matching rows were written by a newer holder
 * @throws LockLostError if the lease has been lost
 * @throws LockUsageError if the entity has no column for the token
 */
export async function fencedUpdate<E extends ObjectLiteral>(
  manager: EntityManager,
  entity: EntityTarget<E>,
  lease: FencingToken,
  where: FindOptionsWhere<E>,
  changes: QueryDeepPartialEntity<E>,
  { column = getDefaultTokenField(lease) }: FencedUpdateOptions = {},
): Promise<number> {
  const fence = toSingleToken(lease);
  const { property, name } = getTokenColumn(getDataSource(manager).getMetadata(entity), column);
  const escaped = getDataSource(manager).driver.escape(name);
  const token = castToBigInt(getEngine(manager), ':fencingToken');
  const { affected } = await manager
    .createQueryBuilder()
    .update(entity)
    .set({ ...changes, [property]: () => token })
    .where(where)
    .andWhere(`(${escaped} IS NULL OR ${escaped} <= ${token})`, { fencingToken: String(fence.token) })
    .execute();
  if (affected !== 0) return affected ?? 0;
  // Zero affected rows does not prove that the token is stale. Without FOUND_ROWS, MySQL does not count a row that
  // already has these values and this token. Only a higher token means stale. A row with a lower token was inserted
  // after the UPDATE.
  return await readFromPrimary(manager, async (runner) => {
    const selectByToken = (comparison: '>' | '='): SelectQueryBuilder<E> =>
      selectMatchingRows(runner, entity, where).andWhere(`row.${property} ${comparison} ${token}`, {
        fencingToken: String(fence.token),
      });
    if ((await selectByToken('>').getOne()) === null) return (await selectByToken('=').getMany()).length;
    throw rejectStaleToken(fence);
  });
}

/** Runs `read` on the primary. By default TypeORM would read from a replica, which may not have the newer token yet. */
async function readFromPrimary<T>(manager: EntityManager, read: (runner: QueryRunner) => Promise<T>): Promise<T> {
  if (manager.queryRunner) return await read(manager.queryRunner);
  const runner = getDataSource(manager).createQueryRunner('master');

  try {
    return await read(runner);
  } finally {
    await runner.release();
  }
}

function getTokenColumn(metadata: EntityMetadata, property: string): { property: string; name: string } {
  const column = metadata.findColumnWithPropertyName(property);
  // TypeORM silently omits a column with `update: false` from the statement.
  if (column?.isUpdate) return { property, name: column.databaseName };
  throw new LockUsageError(
    `fencedUpdate() needs the property \`${property}\` on the entity ${metadata.name} to store the fencing token. Add it as a nullable bigint column without \`update: false\`, or set the \`column\` option.`,
  );
}

function getEngine(manager: EntityManager): SqlEngine {
  const { type } = getDataSource(manager).options;
  return type === 'postgres' ? 'postgres' : type === 'better-sqlite3' ? 'sqlite' : 'mysql';
}

/**
 * Selects the rows that the UPDATE saw. Inside a transaction this needs a locking read, because a plain read on MySQL
 * could return an older snapshot.
 */
function selectMatchingRows<E extends ObjectLiteral>(
  runner: QueryRunner,
  entity: EntityTarget<E>,
  where: FindOptionsWhere<E>,
): SelectQueryBuilder<E> {
  // TypeORM refuses a locking read unless the runner reports a transaction, which a joined runner may not do. The flag
  // is therefore set on a view, which leaves the runner itself unchanged.
  const reader = JoinedRunner.is(runner)
    ? Object.assign(
        createView(runner, () => undefined),
        { isTransactionActive: true },
      )
    : runner;
  const query = runner.manager.createQueryBuilder(entity, 'row', reader).withDeleted().where(where);
  const needsLockingRead = reader.isTransactionActive && getEngine(runner.manager) !== 'sqlite';
  return needsLockingRead ? query.setLock('pessimistic_read') : query;
}
