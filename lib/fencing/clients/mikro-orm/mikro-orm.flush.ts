// A joined method flushes at its end, as it would in its own transaction. Otherwise the next one's SQL misses its changes.

import { hasMethods, type Methods } from '../../transaction/client/transaction-client.js';
import { createConflictError, type GuardedManager, guardFlushes } from './mikro-orm.branches.js';
import {
  type Entity,
  type EntityOwner,
  getState,
  getTarget,
  isChanged,
  isNew,
  listEntities,
} from './mikro-orm.entity.js';

type Manager = GuardedManager & Methods<'flush'>;

/** With one of these, a property needs no value in a new entity. */
const OPTIONAL_FLAGS = ['nullable', 'autoincrement', 'onCreate', 'generated', 'default', 'defaultRaw'];

/**
 * Does not flush changes that the caller has begun, or that it may still complete.
 *
 * @param em The manager of the transaction `tx`, or of a savepoint in it.
 */
export async function flushAfter(em: Manager, tx: object, body: () => unknown): Promise<unknown> {
  const guard = guardFlushes(em, tx);
  if (hasChanges(em)) return await body();
  const result = await body();
  // A queued flush would begin long after the following check.
  while (guard?.isFlushingElsewhere) await guard.waitForFlush();
  if (isComplete(em)) await flush(em);
  return result;
}

async function flush(em: Manager): Promise<void> {
  const checked = new Set(listEntities(em));
  try {
    await em.flush();
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    // A hook has called the method, and the running flush cannot be nested. The next one writes the changes.
    if (error.message.includes('from inside lifecycle hook')) return;
    // Another branch may have begun an entity while the flush awaited its `beforeFlush` subscribers.
    const invalid = error.name === 'ValidationError' ? getTarget(Reflect.get(error, 'entity')) : undefined;
    const isBegun = invalid !== undefined && !checked.has(invalid) && lacksValue(em, invalid);
    throw isBegun ? createConflictError(invalid, 'had not completed', { cause: error }) : error;
  }
}

function isComplete(em: Manager): boolean {
  // The caller may still move an orphan to another owner.
  if (em.getUnitOfWork(false).getOrphanRemoveStack().size > 0) return false;
  return !listEntities(em).some((entity) => lacksValue(em, entity) || (isNew(entity) && derivesValues(em, entity)));
}

function hasChanges(em: EntityOwner): boolean {
  const uow = em.getUnitOfWork(false);
  const hasRemovals = uow.getRemoveStack().size + uow.getOrphanRemoveStack().size > 0;
  return hasRemovals || listEntities(em).some((entity) => isChanged(em, entity));
}

/** A stored entity lacks only a value that was set to `null`. */
function lacksValue(em: EntityOwner, entity: Entity): boolean {
  const { __meta: meta, __originalEntityData: stored } = getState(entity);
  return meta.props.some((prop) => {
    const { name, kind, persist, embedded } = prop;
    if (persist === false || ['1:m', 'm:n'].includes(kind) || name === meta.root.discriminatorColumn) return false;
    const own = embedded && isNew(entity) ? em.getComparator().prepareEntity(entity)[name] : entity[name];
    // A lazy value with `ref: true` has a wrapper.
    const value = hasMethods(own, 'unwrap', 'bind') ? (own as Methods<'unwrap', unknown>).unwrap() : own;
    const isMissing = isNew(entity) ? (value ?? null) === null : value === null && stored?.[name] !== null;
    return isMissing && !OPTIONAL_FLAGS.some((flag) => Reflect.get(prop, flag));
  });
}

/** Such a hook runs only once, so it would miss a value that the caller sets later, such as a password to hash. */
function derivesValues(em: Manager, entity: Entity): boolean {
  const { __meta: meta } = getState(entity);
  const hasHook = em.getEventManager().hasListeners('beforeCreate', meta);
  return hasHook || meta.props.some(({ onCreate }) => (onCreate?.length ?? 0) > 0);
}
