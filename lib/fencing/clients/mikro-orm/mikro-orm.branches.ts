// Joined methods take turns, so the flush of one runs beside the rest of the previous branch of a `Promise.all()`.
// MikroORM assumes that nothing changes during a flush: at its end, it regards every pending change as written.
//
// A guard makes a change during a flush behave like one just after it, so that the next flush writes it. If that is
// impossible, the transaction fails. Only the managers of a transaction in which a method has joined get a guard.

import { LockUsageError } from '../../../core/contract/errors.js';
import { ContextSlot } from '../../../core/util/context-slot.js';
import { addInterceptor, type Interceptor, type Method } from '../../../core/util/intercept.js';
import { checkInternals } from '../../transaction/client/internals.js';
import { type Entity, type EntityOwner, getState, isNew, type Metadata } from './mikro-orm.entity.js';
import { createPlan, type Plan, watchSteps } from './mikro-orm.plan.js';
import { getUnitOfWork, listPending, LOST_CHANGE, type UnitOfWork } from './mikro-orm.unit-of-work.js';

interface Flush {
  /** Set for a flush that may be left out. Returns whether it may still write. */
  readonly isAllowed: (() => boolean) | undefined;
  /** The entities that were removed during their INSERT. MikroORM forgets those, because they seem to have no row. */
  readonly removedEarly: Set<Entity>;
  plan?: Plan;
}

/** Tells a flush and its hooks from other branches. */
const currentFlush = new ContextSlot<Flush>();
/** Set in the body of a joined method. */
const currentMethod = new ContextSlot<FlushGuard>();

const guards = new WeakMap<object, FlushGuard>();
/** The first change that could not be kept, for the manager of each transaction. */
const conflicts = new WeakMap<object, LockUsageError>();

/** @param em The manager of the transaction `tx`, or of a savepoint in it. */
export function guardFlushes(em: EntityOwner, tx: object): FlushGuard {
  const guard = guards.get(em) ?? new FlushGuard(em, tx);
  guards.set(em, guard);
  return guard;
}

/**
 * Runs the last flush of a transaction, which has no later one to leave changes to.
 *
 * @throws LockUsageError if a change was lost
 */
export async function flushFinally(tx: object, flush: () => unknown): Promise<void> {
  const guard = guards.get(tx);
  await guard?.stop();
  const conflict = conflicts.get(tx);
  if (conflict) throw conflict;
  await flush();
}

export class FlushGuard {
  readonly #em: EntityOwner;
  readonly #uow: UnitOfWork;
  readonly #tx: object;
  /** The entities that were persisted or removed since the latest flush began, except by its hooks. */
  readonly #scheduled = new Set<Entity>();
  /** The entities that other branches have persisted or removed during the running joined method. */
  readonly #scheduledByOthers = new Set<Entity>();
  #runningMethods = 0;
  #flush: Flush | undefined;
  /** Settles when the running flush, and those that MikroORM has queued behind it, have ended. The cleanup resets it. */
  #running: Promise<unknown> | undefined;
  /** Passed from {@link flushIf} to the flush that it starts. */
  #isNextAllowed: (() => boolean) | undefined;
  /** Passed from `shouldAutoFlush()` to the `commit()` that directly follows it. */
  #nextOnlyWaits = false;
  #isStopped = false;

  constructor(em: EntityOwner, tx: object) {
    this.#em = em;
    this.#uow = getUnitOfWork(em);
    this.#tx = tx;
    checkInternals('MikroORM', this.#uow, ['doCommit', 'postCommitCleanup'], LOST_CHANGE);
    this.#watchFlushes();
    this.#watchScheduling();
    this.#watchReloads();
    watchSteps(this.#uow, () => (this.#isInFlush() ? this.#flush?.plan : undefined));
  }

  async runMethod(body: () => unknown): Promise<unknown> {
    this.#runningMethods++;
    try {
      return await currentMethod.run(this, body);
    } finally {
      if (--this.#runningMethods === 0) this.#scheduledByOthers.clear();
    }
  }

  /** Calls `flush` once no other flush runs, unless `isAllowed` objects to the pending changes. */
  async flushIf(isAllowed: () => boolean, flush: () => unknown): Promise<void> {
    // A hook has called the method, and the running flush cannot be nested. The next one writes the changes.
    if (this.#isInFlush()) return;
    while (this.#running) await Promise.allSettled([this.#running]);
    if (!isAllowed()) return;
    this.#isNextAllowed = isAllowed;
    try {
      await flush();
    } finally {
      this.#isNextAllowed = undefined;
    }
  }

  async stop(): Promise<void> {
    while (this.#running) await Promise.allSettled([this.#running]);
    this.#isStopped = true;
  }

  readonly #isInFlush = (): boolean => this.#flush !== undefined && currentFlush.getStore() === this.#flush;

  readonly #reportConflict = (entity: Entity, action: string): void => {
    if (conflicts.has(this.#tx)) return;
    const message =
      `The transaction was rolled back, because MikroORM would have lost a change: a parallel branch ${action} ` +
      `an entity of type ${getState(entity).__meta.className}, which conflicts with another branch's flush. Await ` +
      'the joined methods one after the other, or do this work after their Promise.all().';
    conflicts.set(this.#tx, new LockUsageError(message));
  };

  #wrap<Args extends unknown[]>(target: object, name: string, wrapper: Interceptor<Args>): void {
    addInterceptor<Args>(target, name, (args, proceed, self) =>
      this.#isStopped ? proceed(...args) : wrapper(args, proceed, self),
    );
  }

  #watchFlushes(): void {
    const uow = this.#uow;
    this.#wrap(uow, 'commit', (_, commit) => this.#commit(commit));
    this.#wrap(uow, 'doCommit', (_, doCommit) => this.#runFlush(doCommit));
    this.#wrap(uow, 'computeChangeSets', (_, compute) => this.#planFlush(compute));
    this.#wrap(uow, 'postCommitCleanup', (_, cleanUp) => this.#keepScheduled(cleanUp));
    this.#wrap(uow, 'clear', (_, clear) => {
      this.#scheduled.clear();
      this.#flush?.removedEarly.clear();
      return clear();
    });
    // A query waits for a flush of its entity type. A further flush could write an entity that is still incomplete.
    this.#wrap<[Metadata]>(uow, 'shouldAutoFlush', ([meta], shouldAutoFlush) => {
      if (shouldAutoFlush(meta)) return true;
      this.#nextOnlyWaits = !this.#isInFlush() && this.#flush?.plan?.roots.has(meta.root) === true;
      return this.#nextOnlyWaits;
    });
  }

  async #commit(commit: Method): Promise<unknown> {
    if (this.#nextOnlyWaits) {
      this.#nextOnlyWaits = false;
      return await this.#running;
    }
    if (this.#running) {
      const queued = commit();
      // If the running flush fails, MikroORM never settles the queued ones.
      return await Promise.race([queued, this.#running.then(() => queued)]);
    }
    const running = commit() as Promise<unknown>;
    this.#running = running;
    try {
      return await running;
    } finally {
      // A hook that calls `flush()` is refused without a cleanup.
      if (this.#running === running) this.#running = undefined;
    }
  }

  async #runFlush(doCommit: Method): Promise<void> {
    const flush: Flush = { isAllowed: this.#isNextAllowed, removedEarly: new Set() };
    this.#isNextAllowed = undefined;
    this.#flush = flush;
    this.#scheduled.clear();
    try {
      await currentFlush.run(flush, doCommit);
    } catch (error) {
      this.#discardScheduled(flush);
      throw error;
    } finally {
      flush.plan?.columns.release();
      if (this.#flush === flush) this.#flush = undefined;
    }
    // A queued flush would repeat them, and overwrite newer values.
    this.#uow.getExtraUpdates().clear();
    for (const entity of flush.removedEarly) this.#uow.remove(entity, undefined, { cascade: false });
  }

  #planFlush(compute: Method): void {
    const uow = this.#uow;
    const flush = this.#isInFlush() ? this.#flush : undefined;
    if (!flush) {
      compute();
      return;
    }
    // Another branch may have begun an entity while the flush awaited its `beforeFlush` subscribers.
    const canSkip = !flush.plan && uow.getChangeSets().length === 0;
    if (canSkip && this.#scheduled.size > 0 && flush.isAllowed?.() === false) {
      for (const entity of listPending(uow)) this.#scheduled.add(entity);
      return;
    }
    this.#scheduled.clear();
    compute();
    flush.plan?.columns.release();
    flush.plan = createPlan(this.#em, this.#reportConflict, this.#isInFlush);
    // Computing the change sets has queued every loaded entity type for an automatic flush.
    uow.clearActionsQueue();
  }

  #keepScheduled(cleanUp: Method): void {
    const uow = this.#uow;
    const listScheduled = (stack: ReadonlySet<Entity>): Entity[] =>
      [...this.#scheduled].filter((entity) => stack.has(entity));
    const persisted = listScheduled(uow.getPersistStack());
    const removed = listScheduled(uow.getRemoveStack());
    const orphans = listScheduled(uow.getOrphanRemoveStack());
    cleanUp();
    this.#running = undefined;
    for (const entity of persisted) uow.persist(entity, undefined, { cascade: false });
    for (const entity of removed) uow.remove(entity, undefined, { cascade: false });
    for (const entity of orphans) uow.scheduleOrphanRemoval(entity);
  }

  /** A failed flush discards all pending work. Its caller may catch the error, which other branches never see. */
  #discardScheduled({ removedEarly }: Flush): void {
    const uow = this.#uow;
    const isDiscarded = (entity: Entity): boolean =>
      (uow.getPersistStack().has(entity) && isNew(entity)) ||
      uow.getRemoveStack().has(entity) ||
      uow.getOrphanRemoveStack().has(entity);
    const earlier = currentMethod.getStore() === this ? this.#scheduledByOthers : [];
    const lost = [...this.#scheduled, ...earlier].find(isDiscarded) ?? [...removedEarly][0];
    if (lost) this.#reportConflict(lost, 'created or removed');
    this.#scheduled.clear();
  }

  #watchScheduling(): void {
    const uow = this.#uow;
    const onCall = (name: string, listener: (entity: Entity) => void): void => {
      this.#wrap<[Entity | undefined, ...unknown[]]>(uow, name, (args, proceed) => {
        if (args[0] && !this.#isInFlush()) listener(args[0]);
        return proceed(...args);
      });
    };
    const refuseRescue = (entity: Entity, stack: ReadonlySet<Entity>): void => {
      if (this.#flush?.plan?.deleted.has(entity) && stack.has(entity))
        this.#reportConflict(entity, 'cancelled the removal of');
    };
    onCall('persist', (entity) => {
      refuseRescue(entity, uow.getRemoveStack());
      this.#flush?.removedEarly.delete(entity);
      this.#noteScheduled(entity);
    });
    onCall('remove', (entity) => {
      const isInserted = this.#flush?.plan?.columns.findChangeSet(entity)?.type === 'create';
      if (isInserted) this.#flush?.removedEarly.add(entity);
      this.#noteScheduled(entity);
    });
    onCall('scheduleOrphanRemoval', (entity) => this.#noteScheduled(entity));
    onCall('cancelOrphanRemoval', (entity) => refuseRescue(entity, uow.getOrphanRemoveStack()));
  }

  #noteScheduled(entity: Entity): void {
    this.#scheduled.add(entity);
    if (this.#runningMethods > 0 && currentMethod.getStore() !== this) this.#scheduledByOthers.add(entity);
  }

  #watchReloads(): void {
    const uow = this.#uow;
    this.#wrap<[Entity, ...unknown[]]>(uow, 'register', (args, register) => {
      const state = getState(args[0]);
      const snapshot = state.__originalEntityData;
      const result = register(...args);
      if (state.__originalEntityData !== snapshot && !this.#isInFlush()) this.#flush?.plan?.columns.noteReload(args[0]);
      return result;
    });
  }
}
