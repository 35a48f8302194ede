// A flush reads its collections only after its INSERTs and UPDATEs, and then marks these and related ones as stored. Here
// it sees them as they were when it began, and a collection that another branch has changed since then stays dirty.

import { intercept, type Interceptor } from '../../../core/util/intercept.js';
import {
  type Collection,
  type Entity,
  type EntityOwner,
  getState,
  isCollection,
  listEntities,
} from './mikro-orm.entity.js';
import { getUnitOfWork, type ReportConflict } from './mikro-orm.unit-of-work.js';

interface Contents {
  readonly items: readonly Entity[];
  readonly snapshot: Entity[] | undefined;
}

/** Keeps the changes to collections that happen during one flush. Create it as soon as the change sets are computed. */
export class CollectionKeeper {
  readonly #em: EntityOwner;
  readonly #reportConflict: ReportConflict;
  readonly #isInFlush: () => boolean;
  /** The collections whose changes this flush writes, as they were when it began. */
  readonly #initial = new Map<Collection, Contents>();
  readonly #deleted: ReadonlySet<Entity>;
  /** The collections with intercepted methods. */
  readonly #patched = new Set<Collection>();
  /** The number of nested calls of {@link markAsStored}, whose step calls itself for related entities. */
  #depth = 0;

  constructor(em: EntityOwner, deleted: ReadonlySet<Entity>, reportConflict: ReportConflict, isInFlush: () => boolean) {
    this.#em = em;
    this.#deleted = deleted;
    this.#reportConflict = reportConflict;
    this.#isInFlush = isInFlush;
    const uow = getUnitOfWork(em);
    const dirty = listEntities(em)
      .flatMap(listCollections)
      .filter((collection) => collection.isDirty());
    for (const collection of [...dirty, ...uow.getCollectionUpdates()]) this.#remember(collection);
  }

  /** Runs the step of the flush that writes the collections. */
  async write(step: () => unknown): Promise<void> {
    for (const collection of getUnitOfWork(this.#em).getCollectionUpdates()) {
      const { items, snapshot } = this.#remember(collection);
      this.#protect(collection);
      this.#interceptInFlush(collection, 'getItems', () => [...items]);
      this.#interceptInFlush(collection, 'getSnapshot', () => snapshot);
    }
    try {
      await step();
    } finally {
      this.#unpatch();
    }
  }

  /** Runs the step of the flush that marks the entity's collections as stored. */
  markAsStored(entity: Entity, step: () => unknown): void {
    const affected = listCollections(entity).flatMap((collection) => [collection, ...listOtherSides(collection)]);
    for (const collection of affected) if (collection.isDirty()) this.#protect(collection);
    this.#depth++;
    try {
      step();
    } finally {
      if (--this.#depth === 0) this.#unpatch();
    }
  }

  #remember(collection: Collection): Contents {
    const contents = this.#initial.get(collection) ?? readContents(collection);
    this.#initial.set(collection, contents);
    return contents;
  }

  #protect(collection: Collection): void {
    this.#interceptInFlush(collection, 'takeSnapshot', (args, takeSnapshot) => {
      // From here on, the flush needs the current contents.
      Reflect.deleteProperty(collection, 'getItems');
      Reflect.deleteProperty(collection, 'getSnapshot');
      if (this.#hasChanged(collection)) {
        this.#advanceSnapshot(collection);
        return;
      }
      this.#initial.delete(collection);
      for (const other of listOtherSides(collection)) if (other.isDirty()) this.#protect(other);
      takeSnapshot(...args);
    });
  }

  #hasChanged(collection: Collection): boolean {
    if (!collection.isDirty()) return false;
    const initial = this.#initial.get(collection);
    const { items, snapshot } = readContents(collection);
    const stored = initial?.items ?? snapshot;
    if (!stored || (initial && initial.snapshot !== snapshot)) return true;
    const before = stored.filter((item) => !this.#deleted.has(item));
    const after = items.filter((item) => !this.#deleted.has(item));
    return before.length !== after.length || before.some((item, index) => item !== after[index]);
  }

  /** Moves the snapshot to the items that the flush has written. Without one, the next flush replaces all items. */
  #advanceSnapshot(collection: Collection): void {
    const initial = this.#initial.get(collection);
    const snapshot = collection.getSnapshot();
    if (!initial || !snapshot) return;
    if (snapshot !== initial.snapshot) {
      this.#reportConflict(collection.owner, 'reloaded and changed a collection of');
      return;
    }
    snapshot.length = 0;
    for (const item of initial.items) snapshot.push(item);
  }

  #interceptInFlush(collection: Collection, name: string, interceptor: Interceptor): void {
    this.#patched.add(collection);
    intercept(collection, name, (args, proceed, self) =>
      this.#isInFlush() ? interceptor(args, proceed, self) : proceed(...args),
    );
  }

  /** The application keeps its collections, so no wrapper may stay on them. */
  #unpatch(): void {
    for (const collection of this.#patched)
      for (const name of ['getItems', 'getSnapshot', 'takeSnapshot']) Reflect.deleteProperty(collection, name);
    this.#patched.clear();
  }
}

function readContents(collection: Collection): Contents {
  return { items: collection.getItems(false), snapshot: collection.getSnapshot() };
}

function listCollections(entity: Entity): Collection[] {
  return getState(entity)
    .__meta.relations.map(({ name }) => entity[name])
    .filter(isCollection);
}

/** Returns the collections to which `takeSnapshot()` can propagate, in either direction of a many-to-many relation. */
function listOtherSides(collection: Collection): Collection[] {
  const otherSide = collection.property.inversedBy ?? collection.property.mappedBy;
  if (!otherSide) return [];
  return collection
    .getItems(false)
    .map((item) => item[otherSide])
    .filter(isCollection);
}
