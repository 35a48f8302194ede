import { type DynamicModule, Inject, Logger, Module, type NestModule } from '@nestjs/common';
import { ApplicationConfig, HttpAdapterHost, ModuleRef } from '@nestjs/core';
import { LockOptionsError } from '../../core/contract/errors.js';
import { assertKnownOptions } from '../../core/contract/option-checks.js';
import { preventModuleMerging } from '../lifecycle/nestjs-version.js';
import { addPageRoute, createDashboardController } from './dashboard.controller.js';
import {
  type LockDashboardAsyncOptions,
  type LockDashboardOptions,
  type LockDashboardSettings,
  parseSettings,
  ROUTE_OPTIONS,
  SETTINGS,
  validateRoute,
} from './dashboard.options.js';
import { DashboardService } from './dashboard.service.js';
import { findRouteProblems } from './route-problems.js';

const SETTINGS_TOKEN = Symbol('nestjs-locked:dashboard-settings');
const ADD_PAGE_ROUTE = Symbol('nestjs-locked:dashboard-page-route');

/**
 * Serves a page that shows the locks, blocking chains, jobs and leaders of all processes, for every backend of
 * `LockModule`. The page is at `/locks` by default, and is read-only unless `allowRevoke` is set.
 *
 * ```ts
 * import { LockDashboardModule } from 'nestjs-locked/dashboard';
 *
 * LockDashboardModule.forRoot({ guards: [AdminGuard] });
 * ```
 *
 * - Requests from other origins are refused, even with CORS. A proxy must forward the header `X-Search`, and over plain
 *   HTTP the original `Host`.
 * - Exclude `<path>/api/revoke` from any CSRF middleware. That route also pauses jobs, and needs the JSON body parser.
 * - The page's Content-Security-Policy replaces yours, and forbids framing and external resources.
 * - Global interceptors cannot change the responses, and global pipes do not apply.
 * - The page refreshes every 2 s, and each process reads the backend about once a second at most. The JSON routes can
 *   change in any release.
 * - The page needs a browser from mid-2024 or later. It is tested in Chromium.
 */
@Module({})
export class LockDashboardModule implements NestModule {
  /** @internal Created by NestJS. */
  constructor(@Inject(ADD_PAGE_ROUTE) private readonly addPageRoute: () => void) {}

  /**
   * Registers the dashboard.
   *
   * @throws LockOptionsError if `guards` is missing or empty, or another option is invalid
   */
  static forRoot(options: LockDashboardOptions): DynamicModule {
    validateRoute(options);
    assertKnownOptions(options, [...ROUTE_OPTIONS, ...SETTINGS]);
    const { allowRevoke, allNamespaces, limit, ...route } = options;
    return LockDashboardModule.forRootAsync({ ...route, useFactory: () => ({ allowRevoke, allNamespaces, limit }) });
  }

  /**
   * Like {@link LockDashboardModule.forRoot}, but `useFactory` returns the settings.
   *
   * @throws LockOptionsError if `guards` is missing or empty, or another option is invalid
   */
  static forRootAsync(options: LockDashboardAsyncOptions): DynamicModule {
    validateRoute(options);
    assertKnownOptions(options, [...ROUTE_OPTIONS, 'inject', 'useFactory']);
    const { imports = [], inject = [], useFactory } = options;

    if (typeof useFactory !== 'function') {
      throw new LockOptionsError('useFactory', 'must be a function that returns the settings of the dashboard.');
    }

    const controller = createDashboardController(options);
    return {
      module: LockDashboardModule,
      imports,
      controllers: [controller],
      providers: [
        ...preventModuleMerging(),
        { provide: SETTINGS_TOKEN, inject, useFactory },
        {
          provide: DashboardService,
          inject: [ModuleRef, SETTINGS_TOKEN],
          useFactory: (moduleRef: ModuleRef, settings: LockDashboardSettings) =>
            new DashboardService(moduleRef, parseSettings(settings)),
        },
        {
          provide: ADD_PAGE_ROUTE,
          inject: [HttpAdapterHost, ApplicationConfig],
          useFactory: (host: HttpAdapterHost, config: ApplicationConfig) => () => {
            addPageRoute(controller, host.httpAdapter.getType());
            for (const problem of findRouteProblems(options, config)) new Logger('nestjs-locked').warn(problem);
          },
        },
      ],
    };
  }

  /** @internal NestJS calls this when the HTTP platform is known, and before it registers the routes. */
  configure(): void {
    this.addPageRoute();
  }
}
