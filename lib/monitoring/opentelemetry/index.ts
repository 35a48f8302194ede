/**
 * Metrics and spans for OpenTelemetry.
 *
 * @packageDocumentation
 */

export type { LockInstrumentation } from '../attachment.js';
export type { LockMetricsOptions } from '../metrics/metrics.options.js';
export { instrumentLocks, type LockOpenTelemetryOptions } from './instrument-locks.js';
export { LockOpenTelemetryModule } from './opentelemetry.module.js';
