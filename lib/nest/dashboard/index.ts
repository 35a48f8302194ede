/**
 * The module that serves the dashboard, a web page with holders, waiters, jobs and leaders.
 *
 * @packageDocumentation
 */

export { LockDashboardModule } from './dashboard.module.js';
export type {
  LockDashboardAsyncOptions,
  LockDashboardOptions,
  LockDashboardRoute,
  LockDashboardSettings,
} from './dashboard.options.js';
