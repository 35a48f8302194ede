// A joined method flushes at its end, as it would in its own transaction. Otherwise the next one's SQL misses its changes.
//
// A flush writes all changes of the manager, including those of the method's caller. It is therefore left out if the
// caller had unflushed changes before the method, or may still complete an entity. A later flush then writes them all.
//
// Before version 7.3, MikroORM never settles a `flush()`, or a query that flushes first, if it is queued behind a flush
// that fails. If that happens in a joined method, `Promise.all()` rejects and the transaction rolls back after one lease
// length, but the method holds its lock until `maxHold`. Branches that only call joined methods are not affected.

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
  type Metadata,
  type Property,
  type Values,
} from './mikro-orm.entity.js';

type Manager = GuardedManager & Methods<'flush'>;

/** With one of these, a property needs no value in a new entity. */
const OPTIONAL_FLAGS = ['nullable', 'autoincrement', 'onCreate', 'generated', 'default', 'defaultRaw'];

/**
 * Runs the body of a joined method, and then flushes if that is safe. It is not safe while the caller may still supply a
 * required value, or give an orphan a new owner.
 *
 * @param em The manager of the transaction `tx`, or of a savepoint in it.
 */
export async function flushAfter(em: Manager, tx: object, body: () => unknown): Promise<unknown> {
  const guard = guardFlushes(em, tx);
  const hasChangesOfCaller = hasChanges(em);
  if (hasChangesOfCaller) return await body();
  const result = await body();
  // MikroORM would queue this flush behind a running one, so it would begin long after the following check.
  while (guard?.isFlushingElsewhere) await guard.waitForFlush();
  if (areChangesComplete(em)) await flush(em);
  return result;
}

async function flush(em: Manager): Promise<void> {
  const checkedEntities = new Set(listEntities(em));

  try {
    await em.flush();
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    // A hook has called the method, and the running flush cannot be nested. The next one writes the changes.
    const isCalledByHook = error.message.includes('from inside lifecycle hook');
    if (isCalledByHook) return;
    const invalid = findInvalidEntity(error);
    if (!invalid) throw error;
    // Another branch may have begun an entity while the flush awaited its `beforeFlush` subscribers.
    const wasBegunMeanwhile = !checkedEntities.has(invalid) && lacksRequiredValue(em, invalid);
    throw wasBegunMeanwhile ? createConflictError(invalid, 'had not completed', { cause: error }) : error;
  }
}

/** Returns the entity that has failed MikroORM's validation, if that is the cause of `error`. */
function findInvalidEntity(error: Error): Entity | undefined {
  return error.name === 'ValidationError' ? getTarget(Reflect.get(error, 'entity')) : undefined;
}

function hasChanges(em: EntityOwner): boolean {
  const uow = em.getUnitOfWork(false);
  const hasRemovals = uow.getRemoveStack().size + uow.getOrphanRemoveStack().size > 0;
  return hasRemovals || listEntities(em).some((entity) => isChanged(em, entity));
}

function areChangesComplete(em: Manager): boolean {
  // The caller may still move an orphan to another owner.
  const hasOrphans = em.getUnitOfWork(false).getOrphanRemoveStack().size > 0;
  if (hasOrphans) return false;
  return !listEntities(em).some((entity) => mayBeIncomplete(em, entity));
}

function mayBeIncomplete(em: Manager, entity: Entity): boolean {
  if (lacksRequiredValue(em, entity)) return true;
  return isNew(entity) && derivesValuesOnInsert(em, entity);
}

/** Such a hook runs only once, so it would miss a value that the caller sets later, such as a password to hash. */
function derivesValuesOnInsert(em: Manager, entity: Entity): boolean {
  const { __meta: meta } = getState(entity);
  const hasBeforeCreateHook = em.getEventManager().hasListeners('beforeCreate', meta);
  return hasBeforeCreateHook || meta.props.some(hasOnCreateThatReadsEntity);
}

/** An `onCreate` function without a parameter, such as `() => new Date()`, does not depend on other values. */
function hasOnCreateThatReadsEntity({ onCreate }: Property): boolean {
  const parameterCount = onCreate?.length ?? 0;
  return parameterCount > 0;
}

function lacksRequiredValue(em: EntityOwner, entity: Entity): boolean {
  const { __meta: meta, __originalEntityData: snapshot } = getState(entity);
  return meta.props.some((property) => {
    if (!isSetByApplication(property, meta)) return false;
    return isValueMissing(em, entity, property, snapshot) && !isOptional(property);
  });
}

/** Whether the property is stored in the entity's own row, with a value that the application assigns. */
function isSetByApplication({ name, kind, persist }: Property, meta: Metadata): boolean {
  const isVirtual = persist === false;
  const isCollection = kind === '1:m' || kind === 'm:n';
  const isDiscriminator = name === meta.root.discriminatorColumn;
  return !isVirtual && !isCollection && !isDiscriminator;
}

function isOptional(property: Property): boolean {
  return OPTIONAL_FLAGS.some((flag) => Reflect.get(property, flag));
}

/** @param snapshot The entity's values in the database. */
function isValueMissing(em: EntityOwner, entity: Entity, property: Property, snapshot: Values | undefined): boolean {
  const value = readValue(em, entity, property);
  if (isNew(entity)) return value === undefined || value === null;
  // In a stored entity, `undefined` means that the value is not loaded. It lacks only one that was set to `null`.
  return value === null && snapshot?.[property.name] !== null;
}

function readValue(em: EntityOwner, entity: Entity, { name, embedded }: Property): unknown {
  // Only a snapshot has the values of an embeddable under the names of their properties.
  const values = embedded && isNew(entity) ? em.getComparator().prepareEntity(entity) : entity;
  const value = values[name];
  // A lazy value with `ref: true` has a wrapper.
  const isWrapped = hasMethods(value, 'unwrap', 'bind');
  return isWrapped ? (value as Methods<'unwrap', unknown>).unwrap() : value;
}
