/*
 * Detects an entity or a link that one branch of a `Promise.all()` creates or removes too late for a running flush:
 *
 *     await Promise.all(ids.map(async (id) => {
 *       await this.sell(id); // A joined method.
 *       const { amount } = await em.findOneOrFail(Price, id); // May flush first.
 *       em.create(Line, { amount });
 *     }));
 *
 * The branches of one method may use MikroORM during a flush that this method has begun, because MikroORM queues their
 * flushes. But a change is "late" if the running flush has already computed its change sets, and MikroORM can lose it:
 *
 * - The cleanup discards a late creation or removal, unless a queued flush has written it.
 * - The flush deletes an entity whose removal is cancelled, and keeps one that is removed during its INSERT.
 * - The flush marks the collections of the entities that it writes as stored, including their late changes.
 *
 * Each of these fails the transaction.
 */

import { addInterceptor, type Method } from '../../../core/util/intercept.js';
import {
  type Collection,
  type Entity,
  type EntityOwner,
  findCollectionPrototype,
  getState,
  isNew,
} from './mikro-orm.entity.js';
import { isInsideFlush, reportOverlap } from './mikro-orm.overlap.js';
import { type ChangeSet, getIntent, getUnitOfWork, isDeletion, SCHEDULING_METHODS } from './mikro-orm.unit-of-work.js';

const ADVICE =
  'Do not create or remove entities, or change collections, in a Promise.all() whose branches flush or send queries. ' +
  'Run those branches one after the other.';

/** A flush from the time when it has computed its change sets until the next queued flush does so, or until the cleanup. */
interface PlannedFlush {
  readonly changeSets: ReadonlyMap<Entity, ChangeSet>;
  readonly lateCollections: Set<Collection>;
  hasLateEntity: boolean;
}

/** The keys are managers. */
const plannedFlushes = new WeakMap<object, PlannedFlush>();
const watchedPrototypes = new WeakSet<object>();

export function watchLateChanges(em: EntityOwner): void {
  const uow = getUnitOfWork(em);

  addInterceptor(uow, 'computeChangeSets', (args, compute) => {
    compute(...args);
    if (!isInsideFlush()) return;
    watchCollectionClass(em);
    const changeSets = new Map(uow.getChangeSets().map((changeSet) => [changeSet.entity, changeSet]));
    plannedFlushes.set(em, { changeSets, lateCollections: new Set(), hasLateEntity: false });
  });

  addInterceptor(uow, 'postCommitCleanup', (args, cleanUp) => {
    if (plannedFlushes.get(em)?.hasLateEntity) reportOverlap(ADVICE);
    plannedFlushes.delete(em);
    return cleanUp(...args);
  });

  for (const name of SCHEDULING_METHODS) {
    addInterceptor<[entity?: Entity]>(uow, name, (args, proceed) => {
      const [entity] = args;
      const flush = isInsideFlush() ? undefined : plannedFlushes.get(em);
      if (!entity || !flush) return proceed(...args);
      const before = getIntent(em, entity);
      const result = proceed(...args);
      if (getIntent(em, entity) !== before) noteLateEntity(flush, entity);
      return result;
    });
  }
}

function noteLateEntity(flush: PlannedFlush, entity: Entity): void {
  const changeSet = flush.changeSets.get(entity);
  const contradictsFlush = changeSet !== undefined && (isDeletion(changeSet) || isNew(entity));
  if (contradictsFlush) reportOverlap(ADVICE);
  else flush.hasLateEntity = true;
}

function watchCollectionClass(em: EntityOwner): void {
  const prototype = findCollectionPrototype(em);
  if (!prototype || watchedPrototypes.has(prototype)) return;
  watchedPrototypes.add(prototype);
  addInterceptor(prototype, 'add', noteLateCollection);
  addInterceptor(prototype, 'remove', noteLateCollection);
  addInterceptor(prototype, 'takeSnapshot', checkSnapshot);
}

function noteLateCollection(args: unknown[], proceed: Method, self: unknown): unknown {
  const collection = self as Collection;
  const flush = findPlannedFlush(collection);
  if (flush && !isInsideFlush() && isStoredSeparately(collection)) flush.lateCollections.add(collection);
  return proceed(...args);
}

/** A query also adds items and takes a snapshot, but outside the flush. */
function checkSnapshot(args: unknown[], proceed: Method, self: unknown): unknown {
  const collection = self as Collection;
  const wasChanged = findPlannedFlush(collection)?.lateCollections.delete(collection);
  if (wasChanged && isInsideFlush()) reportOverlap(ADVICE);
  return proceed(...args);
}

function findPlannedFlush({ owner }: Collection): PlannedFlush | undefined {
  const em = getState(owner).__em as object | undefined;
  return em && plannedFlushes.get(em);
}

/** Any other change to a collection is stored through the columns of its items. */
function isStoredSeparately(collection: Collection): boolean {
  return collection.property.kind === 'm:n' || collection.getSnapshot() === undefined;
}
