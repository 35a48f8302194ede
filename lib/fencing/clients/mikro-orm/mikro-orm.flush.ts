// A joined method flushes at its end, as it would in its own transaction. Otherwise the next one's SQL misses its changes.

import { hasMethods, type Methods } from '../../transaction/client/transaction-client.js';
import { guardFlushes } from './mikro-orm.branches.js';
import { type Entity, type EntityOwner, getState, isCollection, isNew, listEntities } from './mikro-orm.entity.js';

type Manager = EntityOwner & Methods<'flush'> & { getEventManager(): object };

/** With one of these, a property needs no value in a new entity. */
const OPTIONAL_FLAGS = ['nullable', 'autoincrement', 'onCreate', 'generated', 'default', 'defaultRaw'];

/**
 * Does not flush changes that the caller has begun, or that it may still complete.
 *
 * @param em The manager of the transaction `tx`, or of a savepoint in it.
 */
export async function flushAfter(em: Manager, tx: object, body: () => unknown): Promise<unknown> {
  const guard = guardFlushes(em, tx);
  const callerHasChanges = hasChanges(em);
  const result = await guard.runMethod(body);
  if (callerHasChanges) return result;
  try {
    await guard.flushIf(
      () => isComplete(em),
      () => em.flush(),
    );
  } catch (error) {
    // A hook has called the method, in a flush that began before the guard. The next flush writes the changes.
    if (!(error instanceof Error && error.message.includes('from inside lifecycle hook'))) throw error;
  }
  return result;
}

function isComplete(em: Manager): boolean {
  // The caller may still move an orphan to another owner.
  if (em.getUnitOfWork(false).getOrphanRemoveStack().size > 0) return false;
  return !listEntities(em).some((entity) => lacksValue(em, entity) || (isNew(entity) && derivesValues(em, entity)));
}

/** MikroORM's own `computeChangeSets()` would run hooks, and validate the new entities. */
function hasChanges(em: EntityOwner): boolean {
  const [uow, comparator] = [em.getUnitOfWork(false), em.getComparator()];
  const isChanged = (entity: Entity): boolean => {
    const { __meta: meta, __originalEntityData: snapshot } = getState(entity);
    if (!snapshot) return isNew(entity);
    const values = meta.props
      .filter(({ kind, mappedBy }) => kind === 'm:n' && !mappedBy)
      .map(({ name }) => entity[name]);
    const changes = comparator.diffEntities(meta.class, snapshot, comparator.prepareEntity(entity));
    return Object.keys(changes).length > 0 || values.some((value) => isCollection(value) && value.isDirty());
  };
  return uow.getRemoveStack().size + uow.getOrphanRemoveStack().size > 0 || listEntities(em).some(isChanged);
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
  const hasHook = (em.getEventManager() as Methods<'hasListeners', boolean>).hasListeners('beforeCreate', meta);
  return hasHook || meta.props.some(({ onCreate }) => (onCreate?.length ?? 0) > 0);
}
