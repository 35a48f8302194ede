// Recognises the reads that TypeORM adds to a call of the application, outside `save()` and its relatives:
//
// - After an INSERT or an UPDATE, it loads the values that the server has generated.
// - After a locking read, it loads relations in further queries, such as the IDs of a to-many `@RelationId`. It does not pass
//   the lock on to them.

import type { DataSource, QueryRunner, SelectQueryBuilder } from 'typeorm';
import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { intercept, type Method } from '../../../core/util/intercept.js';

const isOwn = new ContextSlot<boolean>();
const watched = new WeakSet<DataSource>();

/** Whether TypeORM is sending such a read in the current async context. */
export function isOwnRead(): boolean {
  return isOwn.getStore() === true;
}

export function watchOwnReads(dataSource: DataSource, { broadcaster }: QueryRunner): void {
  if (watched.has(dataSource)) return;
  watched.add(dataSource);

  const builders = Object.getPrototypeOf(dataSource.createQueryBuilder()) as object;
  intercept(builders, 'executeEntitiesAndRawResults', loadEntities);
  // The reads of subscribers and listeners are those of the application.
  intercept(Object.getPrototypeOf(broadcaster) as object, 'broadcast', (args, broadcast) =>
    isOwnRead() ? isOwn.run(false, broadcast, ...args) : broadcast(...args),
  );
}

function loadEntities(args: unknown[], load: Method, builder: unknown): unknown {
  const { lockMode, options } = (builder as SelectQueryBuilder<object>).expressionMap;
  const locksRows = lockMode?.startsWith('pessimistic') === true;
  const loadsGeneratedValues = options.includes('create-pojo');
  return locksRows || loadsGeneratedValues ? isOwn.run(true, load, ...args) : load(...args);
}
