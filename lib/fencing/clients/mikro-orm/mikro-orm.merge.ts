/*
 * Gives the entities of a committed transaction to the request's EntityManager, as `em.transactional()` does.
 *
 * The transaction has started with an empty identity map, so the request may have its own object for the same row. That
 * object stays in the identity map, and all relations point to it. It gets what the transaction has loaded or written,
 * and keeps an unflushed change unless the database has a new value for that column.
 */

import {
  acceptAliases,
  acceptAliasItems,
  forwardToOriginal,
  getOriginal,
  resolveAlias,
  setOriginal,
} from './mikro-orm.alias.js';
import type { Collection, Comparator, Entity, EntityOwner, Identity, Property, Values } from './mikro-orm.entity.js';
import {
  findManaged,
  getIdentityMap,
  getState,
  getTarget,
  hasKnownState,
  isCollection,
  isUnloaded,
  listChanges,
  listProperties,
  setRelation,
} from './mikro-orm.entity.js';

interface MergeOptions {
  /** The rows that the transaction has deleted. */
  readonly deleted: readonly Identity[];
  /** `false` to refresh only the entities that the request already has. */
  readonly addsEntities: boolean;
  /** Returns the manager that the calling code works with: the request's, or that of a later transaction. */
  readonly getCurrent: () => EntityOwner;
}

export function mergeEntities(tx: EntityOwner, request: EntityOwner, options: MergeOptions): void {
  const { deleted, addsEntities, getCurrent } = options;
  const identityMap = getIdentityMap(request);
  const comparator = request.getComparator();
  const entities = [...getIdentityMap(tx)].map(getOriginal);
  if (!hasKnownState(entities)) return;
  const pairs = entities.flatMap((fresh) => {
    const own = findManaged(request, fresh);
    return own || addsEntities ? [{ own: getOriginal(own ?? fresh), fresh }] : [];
  });
  const duplicates = pairs.filter(({ own, fresh }) => own !== fresh);
  // Each step needs the result of the previous one for the related entities too.
  for (const { own, fresh } of duplicates) setOriginal(fresh, own);
  for (const { own, fresh } of duplicates) mergeColumns(own, fresh, comparator);

  for (const { own, fresh } of pairs) {
    getState(fresh).__em = request;
    mergeRelations(own, fresh, request);
    identityMap.store(own);
  }

  for (const { fresh } of duplicates) forwardToOriginal(fresh, getCurrent);
  for (const { own } of duplicates) acceptAliases(own, request);

  for (const identity of deleted) {
    const own = identityMap.getByHash(...identity);
    const isCreatedAgain = getIdentityMap(tx).getByHash(...identity) !== undefined;
    if (own && !isCreatedAgain) request.getUnitOfWork(false).unsetIdentity(getOriginal(own));
  }
}

function listSnapshotKeys({ name, embeddedProps = {} }: Property): string[] {
  return [name, ...Object.values(embeddedProps).flatMap(listSnapshotKeys)];
}

function mergeColumns(own: Entity, fresh: Entity, comparator: Comparator): void {
  const state = getState(own);
  const freshState = getState(fresh);
  state.__initialized ||= freshState.__initialized;
  if (freshState.__populated !== undefined) state.__populated = freshState.__populated;

  // A reference has the base class until its row is loaded.
  if (fresh.constructor.prototype instanceof own.constructor) {
    Object.setPrototypeOf(own, Object.getPrototypeOf(fresh) as object);
  }

  // A flush would write every value of a mere reference.
  if (!state.__initialized) return;
  const { __originalEntityData: after = {}, __loadedProperties: loaded } = freshState;
  const before = (state.__originalEntityData ??= {});
  const changes = listChanges(own, after, comparator);

  const merge = (target: Values, source: Values, property: Property): void => {
    const field = property.embedded?.[1] ?? property.name;
    // An embeddable that is not stored as JSON has a column for each of its properties.
    const embeddedColumns = property.object ? undefined : property.embeddedProps;

    if (embeddedColumns && haveSameClass(target[field], source[field])) {
      for (const child of Object.values(embeddedColumns)) {
        merge(target[field] as Values, source[field] as Values, child);
      }

      return;
    }

    const keys = listSnapshotKeys(property).filter((key) => after[key] !== undefined || loaded.has(key));
    // The request cannot have an unflushed change to a version, a formula or a property that it has not loaded.
    const isWritable = state.__meta.comparableProps.some(({ name }) => name === property.name);
    const isMissing = isUnloaded(target[field]) && listSnapshotKeys(property).every((key) => before[key] === undefined);
    const isLoaded = keys.length > 0 || source[field] !== undefined;
    const mayHaveUnflushedChange = isWritable && !isMissing;
    const takesFreshValue = mayHaveUnflushedChange ? keys.some((key) => changes.includes(key)) : isLoaded;
    if (!takesFreshValue) return;
    if (target === own && property.kind !== 'scalar') moveRelation(own, property, resolveAlias(source[field]));
    else target[field] = source[field];
    for (const key of listSnapshotKeys(property)) before[key] = after[key];
  };

  for (const property of listProperties(fresh)) {
    if (!property.mappedBy && property.kind !== 'm:n') merge(own, fresh, property);
  }

  for (const { name, primary } of state.__meta.props) if (primary && name in after) before[name] ??= after[name];
  for (const name of loaded) state.__loadedProperties.add(name);
}

function haveSameClass(a: unknown, b: unknown): boolean {
  return Boolean(a) && Boolean(b) && Object.getPrototypeOf(a) === Object.getPrototypeOf(b);
}

/** The former parent must lose the entity, or it could delete it later, as an orphan or by a cascade. */
function moveRelation(entity: Entity, { name, inversedBy }: Property, value: unknown): void {
  const former = getTarget(resolveAlias(entity[name]));
  setRelation(entity, name, value);
  if (!former || !inversedBy || former === getTarget(value)) return;
  const otherSide = former[inversedBy];
  if (isCollection(otherSide)) otherSide.removeWithoutPropagation(entity);
  else if (getTarget(otherSide) === entity) setRelation(former, inversedBy, null);
}

/** Merges the relations that have no column, and points all others to the request's objects. */
function mergeRelations(own: Entity, fresh: Entity, request: EntityOwner): void {
  const comparator = request.getComparator();
  const { __loadedProperties: loaded } = getState(fresh);

  for (const { name, mappedBy } of listProperties(fresh).filter(({ kind }) => kind !== 'scalar')) {
    const value = fresh[name];

    if (isCollection(value)) {
      own[name] ??= Object.assign(value, { owner: own });
      mergeCollection(own[name] as Collection, value, request);
      continue;
    }

    const isInverseSide = mappedBy !== undefined;
    const isLoaded = value !== undefined || loaded.has(name);
    // A change to the inverse side of a one-to-one relation shows only in the column of its old or new owner.
    const takesFreshValue = isInverseSide && isLoaded && !hasUnflushedOwner([own[name], value], mappedBy, comparator);
    const merged = resolveAlias(takesFreshValue ? value : own[name]);
    if (merged !== own[name]) setRelation(own, name, merged);
  }
}

function hasUnflushedOwner(owners: readonly unknown[], mappedBy: string, comparator: Comparator): boolean {
  return owners.some((owner) => isUnflushed(getTarget(resolveAlias(owner)), mappedBy, comparator));
}

function isUnflushed(entity: Entity | undefined, name: string, comparator: Comparator): boolean {
  if (!entity || !getState(entity).__initialized) return false;
  return listChanges(entity, comparator.prepareEntity(entity), comparator).includes(name);
}

/** Whether the request has yet to flush the addition or removal of an item. */
function isUnflushedItem(collection: Collection, item: Entity, request: EntityOwner): boolean {
  const { mappedBy } = collection.property;

  // An inverse side can stay dirty after a flush, so the owning side decides if it is loaded.
  if (mappedBy && getState(item).__initialized) {
    const owningSide = item[mappedBy];
    const unitOfWork = request.getUnitOfWork(false);
    const awaitsRemoval = unitOfWork.getRemoveStack().has(item) || unitOfWork.getOrphanRemoveStack().has(item);
    if (awaitsRemoval) return true;
    if (!isCollection(owningSide)) return isUnflushed(item, mappedBy, request.getComparator());
    if (owningSide.isInitialized()) return isUnflushedItem(owningSide, collection.owner, request);
  }

  const has = (items: Entity[] = []): boolean => items.some((other) => getOriginal(other) === item);
  return collection.isDirty() && has(collection.getSnapshot()) !== has(collection.getItems(false));
}

/** Fills `own` with the stored items, except for its unflushed additions and removals. */
function mergeCollection(own: Collection, fresh: Collection, request: EntityOwner): void {
  if (!fresh.isInitialized()) return;
  const awaitsReplacement = own.isDirty() && !own.getSnapshot();
  if (awaitsReplacement) return;
  const isAlreadyMerged = own === fresh && own.getItems(false).every((item) => item === getOriginal(item));
  if (isAlreadyMerged) return;
  const stored = new Set(fresh.getItems(false).map(getOriginal));
  const current = new Set(own.getItems(false).map(getOriginal));
  const isPopulated = fresh.shouldPopulate(true);
  // The argument makes no difference after a call of `populated()`.
  const hasPopulatedFlag = fresh.isInitialized(true) && isPopulated === fresh.shouldPopulate(false);
  if (hasPopulatedFlag) own.populated(isPopulated);
  acceptAliasItems(own);
  // With `fixedOrder`, the order of the items can be an unflushed change too.
  const isChangedOwningSide = !own.property.mappedBy && own.isInitialized() && own.isDirty();
  if (isChangedOwningSide && hasSnapshot(own, [...stored])) return;
  const kept = [...stored].filter((item) => current.has(item) || !isUnflushedItem(own, item, request));
  const added = [...current].filter((item) => !stored.has(item) && isUnflushedItem(own, item, request));
  // Hydrating with the items would change their side of the relation, and cancel their pending removal.
  own.hydrate([], false, fresh.isPartial());
  for (const item of stored) own.getSnapshot()?.push(item);
  for (const item of [...kept, ...added]) own.addWithoutPropagation(item);
  own.setDirty(added.length > 0 || kept.length < stored.size);
}

function hasSnapshot(collection: Collection, items: readonly Entity[]): boolean {
  const snapshot = collection.getSnapshot();
  return snapshot?.length === items.length && snapshot.every((item, index) => item === items[index]);
}
