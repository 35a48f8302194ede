// After a statement, MikroORM takes the entity's current values for the stored ones, and overwrites some with what the
// database has returned. Both steps would lose a value that another branch has assigned since the flush began.

import { type Entity, type EntityOwner, getState, isCollection, type Values } from './mikro-orm.entity.js';
import { type ChangeSet, getUnitOfWork, type ReportConflict } from './mikro-orm.unit-of-work.js';

interface Write {
  readonly changeSet: ChangeSet;
  /** The entity's values when the flush began. */
  readonly values: Values;
  /** The snapshot of a query that has refreshed the entity since then. */
  reloaded?: Values | undefined;
}

/** Keeps the assignments that happen during one flush. Create it as soon as the change sets are computed. */
export class ColumnKeeper {
  readonly #em: EntityOwner;
  readonly #reportConflict: ReportConflict;
  readonly #writes = new Map<Entity, Write>();
  readonly #cleanups: (() => void)[] = [];

  constructor(em: EntityOwner, reportConflict: ReportConflict, isInFlush: () => boolean) {
    this.#em = em;
    this.#reportConflict = reportConflict;
    for (const changeSet of getUnitOfWork(em).getChangeSets()) {
      // This includes deletions, which a subscriber may turn into updates.
      const { entity } = changeSet;
      this.#writes.set(entity, { changeSet, values: em.getComparator().prepareEntity(entity) });
      // Only its write to the snapshot tells `em.refresh()` from an assignment of the old value.
      const stop = onSnapshotWrite(entity, () => {
        if (!isInFlush()) this.noteReload(entity);
      });
      this.#cleanups.push(stop);
    }
  }

  /** Call this when the flush has ended. */
  release(): void {
    for (const cleanUp of this.#cleanups.splice(0)) cleanUp();
  }

  /** A query that was sent before the UPDATE returns the old values, which later changes would then start from. */
  noteReload(entity: Entity): void {
    const write = this.#writes.get(entity);
    if (!write || write.changeSet.persisted) return;
    write.reloaded = getState(entity).__originalEntityData;
    const written = this.#getPayload(write.changeSet);
    if (this.#listUnwritten(write.changeSet).some((name) => name in written)) this.#reportConflict(entity, 'reloaded');
  }

  /** Corrects the snapshot that MikroORM has just taken, so that the next flush writes the newer values. */
  correctSnapshot(changeSet: ChangeSet): void {
    const state = getState(changeSet.entity);
    const stored = this.#getStored(changeSet);
    for (const name of this.#listUnwritten(changeSet)) {
      if (state.__originalEntityData) state.__originalEntityData[name] = stored[name];
      if (state.__touched === false) state.__touched = true;
    }
  }

  /** Call this before the entity receives values from the database, and call the result afterwards. */
  saveUnwritten(changeSet: ChangeSet): () => void {
    const { entity } = changeSet;
    const saved = this.#listUnwritten(changeSet).map((name) => {
      const [owner, field] = locate(entity, name);
      return { name, value: owner?.[field] };
    });
    return () => {
      for (const { name, value } of saved) {
        const [owner, field] = locate(entity, name);
        if (owner && owner[field] !== value) owner[field] = value;
      }
    };
  }

  findChangeSet(entity: Entity): ChangeSet | undefined {
    return this.#writes.get(entity)?.changeSet;
  }

  /** Call this before the flush puts back the values of its extra updates, and call the result afterwards. */
  saveFromExtraUpdates(type: unknown): () => void {
    const saved: [entity: Entity, name: string, value: unknown][] = [];
    for (const [entity, names, , , ownType] of getUnitOfWork(this.#em).getExtraUpdates()) {
      if (ownType !== type) continue;
      for (const name of [names].flat()) {
        const value = entity[name];
        if (isCollection(value)) {
          // This is an empty substitute, which the flush drops.
          if (value.isDirty() && typeof names === 'string') this.#reportConflict(entity, 'changed a collection of');
        } else if (value !== undefined) {
          saved.push([entity, name, value]);
        }
      }
    }
    return () => {
      for (const [entity, name, value] of saved) if (entity[name] !== value) entity[name] = value;
    };
  }

  /** Returns the properties that have changed during the flush, and differ from what it writes. */
  #listUnwritten(changeSet: ChangeSet): string[] {
    const { entity } = changeSet;
    const comparator = this.#em.getComparator();
    const current = comparator.prepareEntity(entity);
    const listChanges = (values: Values): string[] =>
      Object.keys(comparator.diffEntities(getState(entity).__meta.class, values, current));
    const unwritten = listChanges(this.#getStored(changeSet));
    const initial = this.#writes.get(entity)?.values;
    // A subscriber can add an update that does not say what the row had before.
    if (!initial) return changeSet.type === 'create' || changeSet.originalEntity ? unwritten : [];
    // A subscriber may edit the payload, which then differs from an unchanged entity.
    return listChanges(initial).filter((name) => unwritten.includes(name));
  }

  /** Returns the values that the row has after the statement. */
  #getStored(changeSet: ChangeSet): Values {
    const write = this.#writes.get(changeSet.entity);
    const before = this.#isExtraUpdate(changeSet)
      ? changeSet.originalEntity
      : { ...write?.changeSet.originalEntity, ...write?.reloaded };
    return { ...before, ...this.#getPayload(changeSet) };
  }

  #getPayload(changeSet: ChangeSet): Values {
    const main = this.findChangeSet(changeSet.entity);
    if (!main || this.#isExtraUpdate(changeSet)) return changeSet.payload;
    return Object.assign({}, ...(main.tptChangeSets ?? []).map(({ payload }) => payload), main.payload) as Values;
  }

  #isExtraUpdate(changeSet: ChangeSet): boolean {
    const main = this.findChangeSet(changeSet.entity);
    return main !== changeSet && !main?.tptChangeSets?.includes(changeSet);
  }
}

/** @returns a function that removes the listener, unless the flush has already replaced the snapshot */
function onSnapshotWrite(entity: Entity, listener: () => void): () => void {
  const state = getState(entity);
  const snapshot = state.__originalEntityData;
  if (!snapshot) return () => undefined;
  const watched = new Proxy(snapshot, {
    set(target, name, value) {
      listener();
      return Reflect.set(target, name, value);
    },
  });
  state.__originalEntityData = watched;
  return () => {
    if (state.__originalEntityData === watched) state.__originalEntityData = snapshot;
  };
}

/** Returns the entity or embeddable that has the value for a key of the snapshot, and the value's name there. */
function locate(entity: Entity, name: string): [owner: Values | undefined, field: string] {
  const embedded = getState(entity).__meta.props.find((prop) => prop.name === name)?.embedded;
  if (!embedded) return [entity, name];
  const [parent, field] = locate(entity, embedded[0]);
  return [(parent?.[field] ?? undefined) as Values | undefined, embedded[1]];
}
