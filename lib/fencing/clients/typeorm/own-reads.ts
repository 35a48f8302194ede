// After an INSERT or an UPDATE, TypeORM reloads the values that the server has generated. This file recognises the queries of
// that reload, and tells whether an old snapshot can make their result wrong.
//
// The further queries of the application's locking read, such as those of a to-many `@RelationId`, are left out, and so are
// refused. A lock on them would cover the gaps between child rows, and two calls that then insert a child would deadlock.

import type { DataSource, QueryBuilder, QueryRunner } from 'typeorm';
import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { intercept, type Method } from '../../../core/util/intercept.js';

/**
 * - `needs lock`: the write may have left a row unchanged, so the snapshot may have an old version of that row, or none.
 * - `accepts snapshot`: the transaction has inserted the rows, and so sees them. Or TypeORM discards the result.
 */
type OwnRead = 'needs lock' | 'accepts snapshot';

const ownRead = new ContextSlot<OwnRead | undefined>();
const isPlainInsert = new ContextSlot<boolean>();
const watched = new WeakSet<DataSource>();

/** Returns `undefined` unless TypeORM is reloading values in the current async context. */
export function findOwnRead(): OwnRead | undefined {
  return ownRead.getStore();
}

export function watchOwnReads(dataSource: DataSource, { broadcaster }: QueryRunner): void {
  if (watched.has(dataSource)) return;
  watched.add(dataSource);

  const selects = Object.getPrototypeOf(dataSource.createQueryBuilder()) as object;
  const inserts = Object.getPrototypeOf(dataSource.createQueryBuilder().insert()) as object;
  intercept(inserts, 'execute', insertRows);
  intercept(selects, 'executeEntitiesAndRawResults', loadEntities);
  intercept(selects, 'getRawMany', loadRelationIds);

  for (const name of ['broadcast', 'broadcastAfterQueryEvent']) {
    intercept(Object.getPrototypeOf(broadcaster) as object, name, notifySubscribers);
  }
}

function insertRows(args: unknown[], insert: Method, builder: unknown): unknown {
  const { onIgnore, onUpdate } = (builder as QueryBuilder<object>).expressionMap;
  return isPlainInsert.run(!onIgnore && !onUpdate, insert, ...args);
}

function loadEntities(args: unknown[], load: Method, builder: unknown): unknown {
  const { options, withDeleted } = (builder as QueryBuilder<object>).expressionMap;
  if (!options.includes('create-pojo')) return load(...args);

  // A subscriber of an INSERT may send an UPDATE. Only the reload after an UPDATE includes deleted rows.
  const followsPlainInsert = isPlainInsert.getStore() === true && !withDeleted;
  return ownRead.run(followsPlainInsert ? 'accepts snapshot' : 'needs lock', load, ...args);
}

/** A reload also queries each to-many `@RelationId`, but does not copy it to the entity. */
function loadRelationIds(args: unknown[], load: Method): unknown {
  return findOwnRead() ? ownRead.run('accepts snapshot', load, ...args) : load(...args);
}

/** The reads of subscribers and listeners are those of the application. */
function notifySubscribers(args: unknown[], broadcast: Method): unknown {
  return ownRead.run(undefined, broadcast, ...args);
}
