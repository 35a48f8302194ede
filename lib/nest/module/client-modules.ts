import type { InjectionToken } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { ApplicationLocksModule } from '../lifecycle/application-locks.module.js';
import {
  type AnyModule,
  closeSiblingImportsLast,
  FARTHEST,
  getNonGlobalImports,
  startAfter,
} from '../lifecycle/module-order.js';
import { NESTJS } from '../lifecycle/nestjs-version.js';
import type { Lockers } from '../service/lock.service.js';
import { LOCKERS } from '../service/open-lockers.js';
import { listAllDependencies, listDependencies } from './provider-graph.js';

/**
 * If a backend borrows a client, makes the client's module shut down after the LockModule of these Lockers. It could
 * otherwise close the client before the locks are released. That module is either listed in the `imports` of
 * `forRootAsync()`, or it is global and the options inject from it.
 */
export function closeClientModulesLast(
  modules: ModulesContainer,
  lockers: Lockers,
  optionsToken: InjectionToken,
): void {
  const borrowsClient = [...lockers.values()].some(({ backend }) => !backend.ownsConnections);
  if (!borrowsClient || !NESTJS.shutsDownInReverse) return;

  closeSiblingImportsLast(modules, ApplicationLocksModule);

  const lockModule = [...modules.values()].find(({ providers }) => providers.get(LOCKERS)?.instance === lockers);
  const options = lockModule?.providers.get(optionsToken);
  if (!lockModule || !options) return;

  const listed = getNonGlobalImports(lockModule.imports).filter(({ distance }) => distance === FARTHEST);
  const injected = listAllDependencies(options).flatMap(({ host }) => (host?.isGlobal ? host : []));
  startAfter(lockModule, listInStartOrder([...injected, ...listed]));
}

/** Returns these modules and all that they inject from, each after its dependencies. It leaves out the LockModules. */
function listInStartOrder(modules: readonly AnyModule[]): AnyModule[] {
  const seen = new Set<AnyModule>();
  const ordered: AnyModule[] = [];

  const visit = (module: AnyModule | undefined): void => {
    if (!module || seen.has(module) || module.providers.has(LOCKERS)) return;
    seen.add(module);

    const dependents = [...module.providers.values(), ...module.controllers.values()];
    for (const { host } of dependents.flatMap(listDependencies)) visit(host);
    ordered.push(module);
  };

  for (const module of modules) visit(module);
  return ordered;
}
