// Connects the steps of a flush to the objects that keep the changes of other branches.

import { addInterceptor, type Method } from '../../../core/util/intercept.js';
import { checkInternals } from '../../transaction/client/internals.js';
import { CollectionKeeper } from './mikro-orm.collections.js';
import { ColumnKeeper } from './mikro-orm.columns.js';
import { type Entity, type EntityOwner, getState, getTarget, type Metadata } from './mikro-orm.entity.js';
import {
  type ChangeSet,
  getUnitOfWork,
  listPending,
  LOST_CHANGE,
  type ReportConflict,
  type UnitOfWork,
} from './mikro-orm.unit-of-work.js';

/** What a flush writes. */
export interface Plan {
  readonly columns: ColumnKeeper;
  readonly collections: CollectionKeeper;
  readonly deleted: ReadonlySet<Entity>;
  /** The entity types whose queries wait for the flush. */
  readonly roots: ReadonlySet<Metadata>;
}

type StepWrapper<Args> = (plan: Plan, args: Args, proceed: Method) => unknown;

/** Call this as soon as the change sets are computed. */
export function createPlan(em: EntityOwner, reportConflict: ReportConflict, isInFlush: () => boolean): Plan {
  const uow = getUnitOfWork(em);
  const deletions = uow.getChangeSets().filter(({ type }) => type.startsWith('delete'));
  const deleted = new Set(deletions.map(({ entity }) => entity));
  return {
    columns: new ColumnKeeper(em, reportConflict, isInFlush),
    collections: new CollectionKeeper(em, deleted, reportConflict, isInFlush),
    deleted,
    roots: new Set(listPending(uow).map((entity) => getState(entity).__meta.root)),
  };
}

/** @param getPlan Returns the plan of the flush in which the calling code runs. */
export function watchSteps(uow: UnitOfWork, getPlan: () => Plan | undefined): void {
  const persister = uow.getChangeSetPersister();
  function wrapStep<Args extends unknown[]>(target: object, name: string, wrapper: StepWrapper<Args>): void {
    checkInternals('MikroORM', target, [name], LOST_CHANGE);
    addInterceptor<Args>(target, name, (args, proceed) => {
      const plan = getPlan();
      return plan ? wrapper(plan, args, proceed) : proceed(...args);
    });
  }

  wrapStep<[string, ChangeSet]>(uow, 'runHooks', ({ columns }, args, runHooks) => {
    const [event, changeSet] = args;
    if (event === 'afterCreate' || event === 'afterUpdate') columns.correctSnapshot(changeSet);
    return runHooks(...args);
  });
  wrapStep(uow, 'commitExtraUpdates', ({ columns }, args, commit) => {
    const restore = columns.saveFromExtraUpdates(args[0]);
    const committing = commit(...args);
    restore();
    return committing;
  });
  // PostgreSQL returns the values that it has computed with the statement's reply.
  wrapStep<[Entity, ...unknown[]]>(persister, 'mapReturnedValues', ({ columns }, args, map) => {
    const changeSet = columns.findChangeSet(args[0]);
    const restore = changeSet && columns.saveUnwritten(changeSet);
    map(...args);
    restore?.();
  });
  // MySQL needs a query for them. After it, MikroORM assigns them in a loop over the change sets.
  wrapStep<[Metadata, ChangeSet[], unknown]>(persister, 'reloadVersionValues', ({ columns }, args, reload) => {
    const [meta, changeSets, options] = args;
    function* iterate(): Generator<ChangeSet> {
      for (const changeSet of changeSets) {
        const restore = columns.saveUnwritten(changeSet);
        yield changeSet;
        restore();
      }
    }
    return reload(meta, Object.assign([...changeSets], { [Symbol.iterator]: iterate }), options);
  });
  wrapStep(uow, 'commitCollectionUpdates', ({ collections }, args, commit) => collections.write(() => commit(...args)));
  wrapStep<[Entity, Set<Entity>]>(uow, 'takeCollectionSnapshots', ({ collections }, args, take) => {
    const [entity, visited] = args;
    // A relation with `mapToPk` has a primary key instead of an entity.
    if (visited.has(entity) || !getTarget(entity)) take(...args);
    else collections.markAsStored(entity, () => take(...args));
  });
}
