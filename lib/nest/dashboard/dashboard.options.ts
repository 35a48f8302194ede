import type { CanActivate, ControllerOptions, FactoryProvider, ModuleMetadata, Type } from '@nestjs/common';
import { LockOptionsError } from '../../core/contract/errors.js';
import { assertKnownOptions, parseBoolean } from '../../core/contract/option-checks.js';
import { parseLimit } from '../../core/operations/operations.options.js';

/** Where the dashboard is served, and who may use it. */
export interface LockDashboardRoute {
  /** The guards of all dashboard routes, as in `@UseGuards()`. At least one is required. Global guards apply too. */
  readonly guards: readonly (CanActivate | Type<CanActivate>)[];
  /** The modules that export the providers which the guards and `useFactory` inject. */
  readonly imports?: ModuleMetadata['imports'] | undefined;
  /**
   * The path of the page, after the global prefix. Its data is at `<path>/api`. To avoid the global prefix, exclude both
   * `'locks'` and `'locks/{*path}'` (`'locks/(.*)'` on NestJS 10). Default: `'locks'`.
   */
  readonly path?: string | undefined;
  /** The version of the routes, if the application uses URI versioning. Default: `VERSION_NEUTRAL`. */
  readonly version?: ControllerOptions['version'] | undefined;
  /** Decorators for the controller, such as the `Roles('admin')` that one of your guards reads. */
  readonly decorators?: readonly ClassDecorator[] | undefined;
}

/** What the dashboard shows and allows. */
export interface LockDashboardSettings {
  /** Whether users can revoke the locks, and pause and resume the jobs, that the dashboard shows. Default: `false`. */
  readonly allowRevoke?: boolean | undefined;
  /** Whether to show the keys of all namespaces instead of only the `namespace` of LockModule. Default: `false`. */
  readonly allNamespaces?: boolean | undefined;
  /** How many keys to show, from 1 to 10,000. Jobs, leaders and keys with waiters are always shown. Default: 1,000. */
  readonly limit?: number | undefined;
}

/** Options of `LockDashboardModule.forRoot`. */
export interface LockDashboardOptions extends LockDashboardRoute, LockDashboardSettings {}

/** Options of `LockDashboardModule.forRootAsync`. NestJS needs the route before it can call `useFactory`. */
export interface LockDashboardAsyncOptions extends LockDashboardRoute {
  /** The providers to pass to `useFactory`. */
  readonly inject?: FactoryProvider['inject'] | undefined;
  /** Returns the settings of the dashboard. Receives the providers in `inject`. */
  readonly useFactory: (...dependencies: never[]) => LockDashboardSettings | Promise<LockDashboardSettings>;
}

export interface ParsedSettings {
  readonly allowRevoke: boolean;
  readonly allNamespaces: boolean;
  readonly limit: number;
}

export const DEFAULT_PATH = 'locks';
export const ROUTE_OPTIONS = ['guards', 'imports', 'path', 'version', 'decorators'];
export const SETTINGS = ['allowRevoke', 'allNamespaces', 'limit'];

/** Callers may not use TypeScript, and a circular import turns a guard class into `undefined`. */
export function validateRoute(route: Partial<LockDashboardRoute> | undefined): void {
  const { guards, path, decorators = [] } = route ?? {};

  if (!Array.isArray(guards) || guards.length === 0) {
    throw new LockOptionsError(
      'guards',
      'must list at least one guard, because the dashboard shows keys and host names. ' +
        'For example: LockDashboardModule.forRoot({ guards: [AdminGuard] }).',
    );
  }

  const invalid = guards.findIndex((guard) => !isGuard(guard));

  if (invalid >= 0) {
    throw new LockOptionsError(
      'guards',
      `has an invalid entry at index ${invalid}. Pass a class or an object with a canActivate() method.`,
    );
  }

  if (path !== undefined && (typeof path !== 'string' || !/^\/?[\w.~-]+(\/[\w.~-]+)*\/?$/.test(path))) {
    throw new LockOptionsError('path', "must be a non-empty path without parameters, such as 'admin/locks'.");
  }

  if (!Array.isArray(decorators) || decorators.some((decorator) => typeof decorator !== 'function')) {
    throw new LockOptionsError('decorators', 'must be an array of class decorators.');
  }
}

export function parseSettings(settings: LockDashboardSettings): ParsedSettings {
  assertKnownOptions(settings, SETTINGS);
  const { allowRevoke = false, allNamespaces = false, limit } = settings;
  return {
    allowRevoke: parseBoolean('allowRevoke', allowRevoke),
    allNamespaces: parseBoolean('allNamespaces', allNamespaces),
    limit: parseLimit(limit),
  };
}

function isGuard(value: unknown): boolean {
  const guard: unknown = typeof value === 'function' ? value.prototype : value;
  return typeof (guard as Partial<CanActivate> | null | undefined)?.canActivate === 'function';
}
