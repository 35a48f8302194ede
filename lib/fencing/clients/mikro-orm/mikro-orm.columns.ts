// After a statement, MikroORM takes the entity's current values for the stored ones, and overwrites some with what the
// database has returned. Both steps would lose a value that another branch has assigned since the flush began.

import { type Entity, type EntityOwner, getState, listEntities, type Values } from './mikro-orm.entity.js';
import { type ChangeSet, getUnitOfWork, isDeletion, type ReportConflict } from './mikro-orm.unit-of-work.js';

/** A value that is newer than the statement. */
interface Assignment {
  readonly name: string;
  readonly value: unknown;
  /** What the payload had before the reply. */
  readonly sent: unknown;
}

/** An INSERT or UPDATE that has not finished. */
interface Write {
  readonly changeSet: ChangeSet;
  /** The entity's snapshot before the statement's reply. */
  snapshot: Values | undefined;
  assignments: Assignment[];
  isReloaded: boolean;
}

/** Keeps the assignments that happen during one flush. Create it just before the flush begins. */
export class ColumnKeeper {
  readonly #em: EntityOwner;
  readonly #reportConflict: ReportConflict;
  /** The values of each entity at the steps at which the flush reads it. */
  readonly #samples = new Map<Entity, Values[]>();
  readonly #writes = new Map<ChangeSet, Write>();

  constructor(em: EntityOwner, reportConflict: ReportConflict) {
    this.#em = em;
    this.#reportConflict = reportConflict;
    for (const entity of listEntities(em)) this.#sample(entity);
  }

  /** Call this when a change set is computed, and again after its `beforeUpdate` hooks. */
  watch(changeSet: ChangeSet): void {
    if (isDeletion(changeSet)) return;
    this.#sample(changeSet.entity);
    if (this.#writes.has(changeSet)) return;
    const snapshot = getState(changeSet.entity).__originalEntityData;
    this.#writes.set(changeSet, { changeSet, snapshot, assignments: [], isReloaded: false });
  }

  noteReload(entity: Entity): void {
    for (const write of this.#writes.values()) if (write.changeSet.entity === entity) write.isReloaded = true;
  }

  /** Call this before MikroORM applies a reply. */
  saveAssignments(): void {
    for (const write of this.#writes.values()) {
      const { entity, payload, persisted, type } = write.changeSet;
      const snapshot = getState(entity).__originalEntityData;
      const hasNewSnapshot = snapshot !== write.snapshot;
      if (persisted && hasNewSnapshot) {
        // The hooks after the statement are running. This reply may reload the entity, which is no assignment.
        this.finish(write.changeSet);
        continue;
      }
      write.snapshot = snapshot;
      if (persisted) this.#restoreAssignments(write);
      else if (type !== 'create' && hasNewSnapshot) write.isReloaded = true;
      write.assignments = this.#listUnwritten(write.changeSet).map((name) => {
        const [owner, field] = locate(entity, name);
        return { name, value: owner?.[field], sent: payload[name] };
      });
    }
  }

  /** The flush will put back the values that it has taken out of an entity, so those must be the newest ones. */
  refreshExtraUpdates(): void {
    for (const [entity, names, values] of getUnitOfWork(this.#em).getExtraUpdates()) {
      if (!Array.isArray(names) || !Array.isArray(values)) continue;
      for (const [index, name] of names.entries()) if (entity[name] !== undefined) values[index] = entity[name];
    }
  }

  /** Corrects the snapshot that MikroORM has just taken, so that the next flush writes the newer values. */
  finish(changeSet: ChangeSet): void {
    const write = this.#writes.get(changeSet);
    if (!write) return;
    this.#writes.delete(changeSet);
    this.#restoreAssignments(write);
    const { entity, payload } = changeSet;
    const unwritten = this.#listUnwritten(changeSet);
    // A query that was sent before the UPDATE returns the old values, which the next flush would write back.
    if (write.isReloaded && unwritten.some((name) => name in payload)) this.#reportConflict(entity, 'reloaded');
    const snapshot = getState(entity).__originalEntityData;
    const stored = getStored(changeSet);
    if (snapshot) for (const name of unwritten) snapshot[name] = stored[name];
  }

  #sample(entity: Entity): void {
    const earlier = this.#samples.get(entity) ?? [];
    this.#samples.set(entity, [...earlier, this.#em.getComparator().prepareEntity(entity)]);
  }

  #restoreAssignments({ changeSet, assignments }: Write): void {
    const returned = assignments.filter(({ name, sent }) => changeSet.payload[name] !== sent);
    if (returned.length === 0) return;
    const differences = this.#listDifferences(changeSet.entity, getStored(changeSet));
    for (const { name, value } of returned) {
      const [owner, field] = locate(changeSet.entity, name);
      const isOverwritten = !differences.includes(name);
      if (owner && isOverwritten) owner[field] = value;
    }
  }

  /** Returns the properties that have changed during the flush, and differ from what it writes. */
  #listUnwritten(changeSet: ChangeSet): string[] {
    const { entity } = changeSet;
    const differences = this.#listDifferences(entity, getStored(changeSet));
    if (differences.length === 0) return [];
    // A subscriber may edit the payload, which then differs from an unchanged entity.
    const changed = (this.#samples.get(entity) ?? []).flatMap((sample) => this.#listDifferences(entity, sample));
    return differences.filter((name) => changed.includes(name));
  }

  #listDifferences(entity: Entity, values: Values): string[] {
    const comparator = this.#em.getComparator();
    return Object.keys(
      comparator.diffEntities(getState(entity).__meta.class, values, comparator.prepareEntity(entity)),
    );
  }
}

/** Returns the values that the row has after the statement. */
function getStored({ originalEntity, payload, tptChangeSets = [] }: ChangeSet): Values {
  const inherited = tptChangeSets.map((changeSet) => changeSet.payload);
  return Object.assign({}, originalEntity, ...inherited, payload) as Values;
}

/** Returns the entity or embeddable that has the value for a key of the snapshot, and the value's name there. */
function locate(entity: Entity, name: string): [owner: Values | undefined, field: string] {
  const embedded = getState(entity).__meta.props.find((prop) => prop.name === name)?.embedded;
  if (!embedded) return [entity, name];
  const [parent, field] = locate(entity, embedded[0]);
  return [(parent?.[field] ?? undefined) as Values | undefined, embedded[1]];
}
