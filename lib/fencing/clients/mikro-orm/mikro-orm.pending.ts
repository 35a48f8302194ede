// When a flush ends, MikroORM discards every pending creation and removal, including those that came too late for it.

import {
  type Entity,
  type EntityOwner,
  getState,
  isChanged,
  isNew,
  listReloadedOwners,
  type Metadata,
} from './mikro-orm.entity.js';
import {
  type ChangeSet,
  getUnitOfWork,
  isDeletion,
  type ReportConflict,
  type UnitOfWork,
} from './mikro-orm.unit-of-work.js';

/** The entities that a unit of work will persist or remove. */
export interface Pending {
  readonly persisted: readonly Entity[];
  readonly removed: readonly Entity[];
  readonly orphans: readonly Entity[];
}

/**
 * Tells the pending work of one flush from what other branches add to it. Create it just before the flush begins.
 *
 * If a query has put a moved or removed item back, its collection is not dirty, or a hook has reloaded the item. A
 * hook's change to another entity reaches the next flush, if there is one, but an entity from its `em.create()` is
 * discarded.
 */
export class PendingKeeper {
  readonly #em: EntityOwner;
  readonly #uow: UnitOfWork;
  readonly #reportConflict: ReportConflict;
  /** The new entities that the flush has seen, and those that its hooks have created, which MikroORM discards. */
  #ownCreations: Set<Entity>;
  #ownRemovals: Set<Entity>;
  readonly #reloadedByHook = new Set<Entity>();
  #insertions: ChangeSet[] = [];
  #deleted: Entity[] = [];
  #deletedOrphans = new Set<Entity>();
  /** An entity type that is queued for an automatic flush until the cleanup. */
  #queuedType: Metadata | undefined;

  constructor(em: EntityOwner, reportConflict: ReportConflict) {
    this.#em = em;
    this.#uow = getUnitOfWork(em);
    this.#reportConflict = reportConflict;
    this.#ownCreations = new Set([...this.#uow.getPersistStack()].filter(isNew));
    this.#ownRemovals = new Set([...this.#uow.getRemoveStack(), ...this.#uow.getOrphanRemoveStack()]);
  }

  /** Call this when the change sets are computed. */
  begin(): void {
    const uow = this.#uow;
    const changeSets = uow.getChangeSets();
    const isPersisted = (entity: Entity): boolean =>
      uow.getPersistStack().has(entity) || this.#ownCreations.has(entity);
    this.#insertions = changeSets.filter(
      ({ type, entity }) => type === 'create' && isNew(entity) && isPersisted(entity),
    );
    const deleted = changeSets.filter(isDeletion).map(({ entity }) => entity);
    this.#deleted = deleted.filter((entity) => uow.getRemoveStack().has(entity));
    this.#deletedOrphans = new Set(deleted.filter((entity) => uow.getOrphanRemoveStack().has(entity)));
    const created = this.#insertions.map(({ entity }) => entity);
    this.#ownCreations = new Set([...this.#ownCreations, ...created]);
    this.#ownRemovals = new Set([...[...this.#ownRemovals].filter((entity) => this.#isRemoved(entity)), ...deleted]);
    this.#queueWrittenTypes();
  }

  /** Tells the flush and its hooks from other branches. */
  identifyCaller(): 'flush' | 'branch' | 'unknown' {
    if (!this.#queuedType) return 'unknown';
    return this.#uow.shouldAutoFlush(this.#queuedType) ? 'branch' : 'flush';
  }

  ignoreCreation(entity: Entity): void {
    this.#ownCreations.add(entity);
  }

  /** A hook that loads an orphan gives it back to its old owner, which is no request to keep it. */
  noteLoad(entity: Entity): void {
    const isOrphanInHook = this.#deletedOrphans.has(entity) && this.identifyCaller() === 'flush';
    if (isOrphanInHook) this.#reloadedByHook.add(entity);
  }

  /** The flush deletes an entity even if its removal has been cancelled since. */
  checkDeletions(): void {
    const isWaiting = (entity: Entity): boolean => getState(entity).__managed === true;
    const cancelled = [
      ...this.#deleted.filter((entity) => !this.#uow.getRemoveStack().has(entity)),
      ...[...this.#deletedOrphans].filter((entity) => !this.#uow.getOrphanRemoveStack().has(entity)),
    ];
    const isReloaded = (entity: Entity): boolean =>
      isReloadedItem(entity) || (this.#reloadedByHook.has(entity) && !isChanged(this.#em, entity));
    const rescued = cancelled.find((entity) => isWaiting(entity) && !isReloaded(entity));
    if (rescued) this.#reportConflict(rescued, 'cancelled the removal of');
  }

  /** MikroORM only forgets an entity that is removed during its INSERT, because it seems to have no row. */
  repeatEarlyRemovals(): void {
    for (const entity of this.#listForgotten()) {
      if (getState(entity).__managed) this.#uow.remove(entity, undefined, { cascade: false });
    }
  }

  /** Returns the work that other branches have added. A changed entity is included so that a query flushes it first. */
  listAdded(): Pending {
    const uow = this.#uow;
    // In MikroORM 6, `shouldAutoFlush()` looks at every entity of the type, so it runs once for each type.
    const types = new Set([...uow.getPersistStack()].map((entity) => getState(entity).__meta));
    const queuedTypes = new Set([...types].filter((type) => uow.shouldAutoFlush(type)));

    const isAdded = (entity: Entity): boolean => {
      if (isNew(entity)) return !this.#ownCreations.has(entity);
      return queuedTypes.has(getState(entity).__meta) && isChanged(this.#em, entity);
    };

    return {
      persisted: [...uow.getPersistStack()].filter(isAdded),
      removed: [...uow.getRemoveStack()].filter((entity) => !this.#ownRemovals.has(entity)),
      orphans: [...uow.getOrphanRemoveStack()].filter((entity) => !this.#ownRemovals.has(entity)),
    };
  }

  /** A failed flush discards all pending work. Its caller may catch the error, which other branches never see. */
  checkFailure(): void {
    // Before that, the work of other branches cannot be told from that of subscribers.
    if (!this.#queuedType) return;
    const { persisted, removed, orphans } = this.listAdded();
    const lost = [...persisted.filter(isNew), ...removed, ...orphans, ...this.#listForgotten()];
    if (lost[0]) this.#reportConflict(lost[0], 'created or removed');
  }

  #isRemoved(entity: Entity): boolean {
    return this.#uow.getRemoveStack().has(entity) || this.#uow.getOrphanRemoveStack().has(entity);
  }

  #listForgotten(): Entity[] {
    // A subscriber that replaces a change set also takes its entity off the stack.
    const current = new Set(this.#uow.getChangeSets());
    return this.#insertions
      .filter((changeSet) => current.has(changeSet))
      .map(({ entity }) => entity)
      .filter((entity) => !this.#uow.getPersistStack().has(entity) && !this.#isRemoved(entity));
  }

  /**
   * Computing the change sets queues every loaded entity type for an automatic flush. Any query of another branch would
   * then flush again, and meet the entities that this branch has not completed.
   */
  #queueWrittenTypes(): void {
    const uow = this.#uow;
    const owners = uow.getCollectionUpdates().map(({ owner }) => owner);
    const written = new Set([...uow.getChangeSets().map(({ entity }) => entity), ...owners]);
    // An orphan can be on both stacks, and persisting it would cancel its removal.
    const kept = [...uow.getPersistStack()].filter((entity) => !this.#isRemoved(entity));
    const persisted = kept.filter((entity) => written.has(entity) || isNew(entity));
    const orphans = [...uow.getOrphanRemoveStack()];
    const removed = [...uow.getRemoveStack()].filter((entity) => !uow.getOrphanRemoveStack().has(entity));
    uow.clearActionsQueue();
    schedule(uow, { persisted, removed, orphans });
    const queued = persisted[0] ?? removed[0] ?? orphans[0];
    this.#queuedType = queued && getState(queued).__meta;
  }
}

/** Loading a collection cancels the removal of its items, which is no request to keep them. */
function isReloadedItem(entity: Entity): boolean {
  return listReloadedOwners(entity).length > 0;
}

export function schedule(uow: UnitOfWork, { persisted, removed, orphans }: Pending): void {
  for (const entity of persisted) uow.persist(entity, undefined, { cascade: false });
  for (const entity of removed) uow.remove(entity, undefined, { cascade: false });
  for (const entity of orphans) uow.scheduleOrphanRemoval(entity);
}
