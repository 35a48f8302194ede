// COMMIT stores only the entities of the transaction's own manager. This file finds a change that the request's manager
// has gained since BEGIN, such as one to an entity that was passed to the method.

import { getOriginal } from './mikro-orm.alias.js';
import {
  type Collection,
  type Entity,
  type EntityOwner,
  getState,
  isCollection,
  isNew,
  listChanges,
  listEntities,
  type Values,
} from './mikro-orm.entity.js';

/** What a manager has and has not flushed at one moment. */
export class UnflushedChanges {
  readonly #em: EntityOwner;
  readonly #entities: ReadonlySet<Entity>;
  readonly #removals: ReadonlySet<Entity>;
  /** The values of the entities with a changed column. */
  readonly #values = new Map<Entity, Values>();
  /** The items of the changed collections. */
  readonly #items = new Map<Collection, readonly Entity[]>();

  constructor(em: EntityOwner) {
    this.#em = em;
    this.#entities = new Set(listEntities(em).map(getOriginal));
    this.#removals = new Set(listRemovals(em));
    const comparator = em.getComparator();

    for (const entity of this.#entities) {
      if (!getState(entity).__originalEntityData) continue;
      const values = comparator.prepareEntity(entity);
      if (listChanges(entity, values, comparator).length > 0) this.#values.set(entity, values);
      for (const collection of listChangedLinks(entity)) this.#items.set(collection, collection.getItems(false));
    }
  }

  /** Returns an entity that has been created, changed or removed since that moment, and that no flush has written. */
  findLaterChange(): Entity | undefined {
    const removed = listRemovals(this.#em).find((entity) => !this.#removals.has(entity));
    const entities = listEntities(this.#em).map(getOriginal);
    return removed ?? entities.find((entity) => this.#hasChanged(entity));
  }

  #hasChanged(entity: Entity): boolean {
    // An entity also looks new once its row is deleted.
    if (!getState(entity).__originalEntityData) return isNew(entity) && !this.#entities.has(entity);
    return this.#hasChangedColumn(entity) || listChangedLinks(entity).some((links) => this.#hasChangedItems(links));
  }

  #hasChangedColumn(entity: Entity): boolean {
    const comparator = this.#em.getComparator();
    const values = comparator.prepareEntity(entity);
    const unflushed = listChanges(entity, values, comparator);
    const earlier = this.#values.get(entity);
    if (!earlier) return unflushed.length > 0;

    const changes = comparator.diffEntities(getState(entity).__meta.class, earlier, values);
    return unflushed.some((key) => key in changes);
  }

  #hasChangedItems(collection: Collection): boolean {
    const earlier = this.#items.get(collection) ?? collection.getSnapshot();
    if (!earlier) return true;

    // Deleting an entity takes it out of its collections.
    const before = earlier.filter((item) => !isNew(item));
    const after = collection.getItems(false).filter((item) => !isNew(item));
    return before.length !== after.length || before.some((item, index) => item !== after[index]);
  }
}

function listRemovals(em: EntityOwner): Entity[] {
  const uow = em.getUnitOfWork(false);
  return [...uow.getRemoveStack(), ...uow.getOrphanRemoveStack()];
}

/** Only the owning side of a many-to-many relation is stored. Every other collection follows from its items. */
function listChangedLinks(entity: Entity): Collection[] {
  return getState(entity)
    .__meta.relations.filter(({ kind, mappedBy }) => kind === 'm:n' && !mappedBy)
    .map(({ name }) => entity[name])
    .filter(isCollection)
    .filter((collection) => collection.isDirty());
}
