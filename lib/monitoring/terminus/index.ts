/**
 * A health indicator for `@nestjs/terminus`.
 *
 * @packageDocumentation
 */

export { LockHealthIndicator, type LockHealthOptions } from './lock.health.js';
