import { createRequire } from 'node:module';
import { join } from 'node:path';
import { warn } from '../../core/warnings/warn.js';

/** A `Registry` of `prom-client`, or of its successor `@prometheus-io/client`. */
export interface PrometheusRegistry {
  /** Returns the metric with this name, if there is one. */
  getSingleMetric(name: string): object | undefined;
  /** Adds a metric. */
  registerMetric(metric: object): void;
  /** Removes the metric with this name. */
  removeSingleMetric(name: string): void;
}

/**
 * `@prometheus-io/client`, the successor of `prom-client`, has its own global registry, and the application may serve
 * only that one.
 */
export function warnIfSuccessorIsLoaded(): void {
  // A bundler may replace the call with `undefined`.
  const files = Object.keys((createRequire(process.execPath) as NodeJS.Require | undefined)?.cache ?? {});
  if (!files.some((file) => file.includes(join('@prometheus-io', 'client')))) return;
  warn(
    'metrics-global-registry',
    'The lock metrics are in the global registry of prom-client, but this process also uses @prometheus-io/client. Set `registry` to the registry that your application serves.',
  );
}
