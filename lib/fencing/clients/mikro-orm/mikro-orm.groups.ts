// Lets mikro-orm.branches.ts do its work once after each group of a flush. MikroORM groups the change sets (the pending
// writes of entities) by operation and entity type, whatever their order. It runs the before hooks of a whole group,
// then its statements, and then its after hooks.

import { getState } from './mikro-orm.entity.js';
import type { ChangeSet } from './mikro-orm.unit-of-work.js';

/** Finds the last change set of each group. */
export class ChangeSetGroups {
  readonly #last = new Set<ChangeSet>();
  readonly #followed = new Set<ChangeSet>();

  /** Puts a change set at the end of its group, also if it is in that group already. */
  append(changeSet: ChangeSet): void {
    const previous = [...this.#last].find((last) => shareGroup(last, changeSet));

    if (previous) {
      this.#last.delete(previous);
      this.#followed.add(previous);
    }

    this.#followed.delete(changeSet);
    this.#last.add(changeSet);
  }

  /** Whether the hooks of another change set directly follow those of this one. */
  isFollowed(changeSet: ChangeSet): boolean {
    return this.#followed.has(changeSet);
  }
}

function shareGroup(first: ChangeSet, second: ChangeSet): boolean {
  return first.type === second.type && getState(first.entity).__meta === getState(second.entity).__meta;
}
