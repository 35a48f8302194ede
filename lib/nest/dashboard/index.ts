export { LockDashboardModule } from './dashboard.module.js';
export type {
  LockDashboardAsyncOptions,
  LockDashboardOptions,
  LockDashboardRoute,
  LockDashboardSettings,
} from './dashboard.options.js';
