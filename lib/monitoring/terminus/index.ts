export { LockHealthIndicator, type LockHealthOptions } from './lock.health.js';
