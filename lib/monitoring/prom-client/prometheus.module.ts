import { type DynamicModule, Module } from '@nestjs/common';
import { createInstrumentationModule } from '../instrumentation.module.js';
import { type LockPrometheusOptions, registerMetrics } from './prometheus.metrics.js';
import type { PrometheusRegistry } from './prometheus.registry.js';

/**
 * Adds the metrics of all the application's lock backends to a Prometheus registry. Import
 * `LockPrometheusModule.forRoot()` once, next to LockModule. The application serves the registry itself.
 *
 * The metrics survive a hot reload, but not `registry.clear()`. Two applications in one process need different
 * registries or prefixes.
 *
 * These metrics, and those of `LockOpenTelemetryModule`, follow these rules:
 *
 * - A call on several keys is one call and one hold, but it has one lease for each key. A reentrant call has no hold.
 * - Leaders wait and hold indefinitely, so the histograms and the gauges of leases and waiters leave them out.
 * - `once()` and `refresh()` count only when they need their lock. A message handler that retries during a backend outage
 *   counts once for each attempt.
 * - The overdue time and the last success cover the jobs that this process schedules, whichever process runs them. Jobs
 *   that share a label report the longest delay and the oldest success. A job that has never succeeded has no such time.
 * - Only those two gauges and `backend_up` need the backend. Each process reads them at most every 10 s, for up to 100 jobs
 *   at a time, and a scrape waits at most 0.5 s for the reply.
 * - For each decorator, the calls, the lease gauges and the counters of the manual's alerts start at zero: timeouts, leases
 *   lost as `expired`, `taken` or `session`, and runs that failed or were given up. Other series appear with their first event.
 */
@Module({})
export class LockPrometheusModule {
  /**
   * Registers the metrics.
   *
   * @throws LockOptionsError at startup, if an option is invalid or the registry already has these metrics
   */
  static forRoot(options: LockPrometheusOptions<PrometheusRegistry> = {}): DynamicModule {
    return createInstrumentationModule(LockPrometheusModule, (lockers, declared) =>
      registerMetrics(lockers, options, declared),
    );
  }
}
