// A method with `batch` runs without the filters, schema and session context of its caller's EntityManager, so a call
// from a manager that has its own is refused. MikroORM has no method that lists the filters of a manager or their
// parameters. This file therefore notes the managers on which the application has set one, and their forks.

import { isDeepStrictEqual } from 'node:util';
import { intercept } from '../../../core/util/intercept.js';
import { runInRootContext } from '../../../core/async-context/root-context.js';
import type { RequestManager } from './mikro-orm.request.js';

interface Settings {
  readonly schema?: unknown;
  /** The variables and the role for row-level security, in MikroORM 7. */
  getSessionContext?(): unknown;
}

const watchedPrototypes = new WeakSet<object>();
const filteredManagers = new WeakSet<object>();

/** Call this before the first request. */
export function watchFilters(em: RequestManager): void {
  const prototype = Object.getPrototypeOf(em) as object;
  if (prototype === Object.prototype || watchedPrototypes.has(prototype)) return;
  watchedPrototypes.add(prototype);

  for (const name of ['addFilter', 'setFilterParams']) {
    intercept(prototype, name, (args, proceed, self) => {
      const manager = (self as RequestManager).getContext(false);
      // The filters of the global manager apply to every caller.
      if (manager.global !== true) filteredManagers.add(manager);
      return proceed(...args);
    });
  }

  intercept(prototype, 'fork', (args, fork, self) => {
    const forked = fork(...args) as object;
    const { disableContextResolution } = Object(args[0]) as { disableContextResolution?: boolean };
    const parent = disableContextResolution ? (self as object) : (self as RequestManager).getContext(false);
    if (filteredManagers.has(parent)) filteredManagers.add(forked);
    return forked;
  });
}

/** Whether queries on `em` may see other rows in the current async context than outside of any request. */
export function hasOwnSettings(em: RequestManager): boolean {
  const manager = em.getContext(false);
  const shared = runInRootContext(() => ({ manager: em.getContext(false), settings: read(em) }));
  if (manager === shared.manager) return false;
  return filteredManagers.has(manager) || !isDeepStrictEqual(read(manager), shared.settings);
}

function read(manager: object): unknown[] {
  return [(manager as Settings).schema, (manager as Settings).getSessionContext?.()];
}
