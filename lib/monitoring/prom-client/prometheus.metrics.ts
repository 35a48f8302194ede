import { Counter, Gauge, Histogram, register, type Registry, type RegistryContentType } from 'prom-client';
import { LockOptionsError } from '../../core/contract/errors.js';
import { assertKnownOptions } from '../../core/contract/option-checks.js';
import { getProbe } from '../../core/locker-probe.js';
import type { Locker } from '../../core/locker.js';
import { attach, type LockInstrumentation, toLockerList } from '../attachment.js';
import type { LockLabels } from '../labels.js';
import { COUNTERS, createInstruments, GAUGES, HISTOGRAMS, type MetricDefinition } from '../metrics/definitions.js';
import { LockMetrics, type MetricSink } from '../metrics/lock-metrics.js';
import { type LockMetricsOptions, METRICS_OPTION_NAMES, parseMetricsOptions } from '../metrics/metrics.options.js';
import { type PrometheusRegistry, warnIfSuccessorIsLoaded } from './prometheus.registry.js';

/** The Lockers that each registered metric reports on. */
const owners = new WeakMap<object, readonly Locker[]>();

/** Options of {@link LockPrometheusModule} and {@link registerLockMetrics}. */
export interface LockPrometheusOptions<
  Target extends PrometheusRegistry = Registry<RegistryContentType>,
> extends LockMetricsOptions {
  /** A registry of `prom-client` or `@prometheus-io/client`. Default: the global registry of `prom-client`. */
  readonly registry?: Target | undefined;
  /** The start of each metric's name. Default: `nestjs_locked_`. */
  readonly prefix?: string | undefined;
}

/**
 * Adds the metrics of one or more Lockers to a Prometheus registry, until those Lockers close. In a NestJS application,
 * import {@link LockPrometheusModule} instead.
 *
 * @throws LockOptionsError if an option is invalid, or the registry already has these metrics
 */
export function registerLockMetrics(
  lockers: Locker | readonly Locker[],
  options: LockPrometheusOptions<PrometheusRegistry> = {},
): LockInstrumentation {
  return registerMetrics(toLockerList(lockers), options, []);
}

/**
 * Implements `registerLockMetrics()` and the module. `declared` has the labels of the application's lock decorators.
 */
export function registerMetrics(
  lockers: readonly Locker[],
  options: LockPrometheusOptions<PrometheusRegistry>,
  declared: readonly LockLabels[],
): LockInstrumentation {
  assertKnownOptions(options, ['registry', 'prefix', ...METRICS_OPTION_NAMES]);
  const settings = parseMetricsOptions(options);
  const { registry = register, prefix = 'nestjs_locked_' } = options;

  if (typeof prefix !== 'string' || !/^[a-z_]\w*$/i.test(prefix)) {
    throw new LockOptionsError('prefix', "must contain only letters, digits and '_', and must not start with a digit.");
  }

  if (!options.registry) warnIfSuccessorIsLoaded();

  const names: string[] = [];

  const configure = (id: string, { description, labelNames, unit, aggregator }: MetricDefinition, suffix = '') => {
    const name = `${prefix}${id.replace('.', '_')}${unit ? '_seconds' : ''}${suffix}`;
    const existing = registry.getSingleMetric(name);

    // A hot reload starts the new application while the old one is still shutting down, so the metrics of an
    // application that has begun its shutdown may be replaced.
    if (existing && !owners.get(existing)?.every((locker) => getProbe(locker).recipes.hasSteppedDown)) {
      throw new LockOptionsError(
        'registry',
        `already has the metric ${name}. Close the application that registered it, or give each application its own \`registry\` or \`prefix\`.`,
      );
    }

    names.push(name);
    return { name, help: description, labelNames, aggregator: aggregator ?? 'sum' } as const;
  };

  const counters = createInstruments(
    COUNTERS,
    (id, definition) => new Counter({ ...configure(id, definition, '_total'), registers: [] }),
  );
  const histograms = createInstruments(
    HISTOGRAMS,
    (id, definition) => new Histogram({ ...configure(id, definition), buckets: settings.buckets, registers: [] }),
  );
  const sink: MetricSink = {
    add: (id, labels, value) => counters[id].inc(labels, value),
    record: (id, labels, seconds) => histograms[id].observe(labels, seconds),
  };
  const metrics = new LockMetrics(lockers, sink, settings, declared);
  const gauges = createInstruments(
    GAUGES,
    (id, definition) =>
      new Gauge({
        ...configure(id, definition),
        registers: [],
        async collect() {
          const values = await metrics.readGauge(id);
          this.reset();
          for (const { labels, value } of values) this.set(labels, value);
        },
      }),
  );

  // Registered only now, so that a name conflict leaves the registry unchanged.
  const instruments = [...Object.values(counters), ...Object.values(histograms), ...Object.values(gauges)];
  for (const name of names) registry.removeSingleMetric(name);

  for (const instrument of instruments) {
    registry.registerMetric(instrument);
    owners.set(instrument, lockers);
  }

  const unregister = (): void => {
    // After a hot reload or `registry.clear()`, a name may belong to another application.
    for (const name of names) {
      if (instruments.some((own) => own === registry.getSingleMetric(name))) registry.removeSingleMetric(name);
    }
  };

  return attach(lockers, metrics, unregister);
}
