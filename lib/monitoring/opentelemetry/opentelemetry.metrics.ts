import type { Attributes, Meter, MetricOptions, ObservableCallback, ObservableGauge } from '@opentelemetry/api';
import type { Locker } from '../../core/locker.js';
import { attach, type LockInstrumentation } from '../attachment.js';
import type { LockLabels } from '../labels.js';
import { COUNTERS, createInstruments, GAUGES, HISTOGRAMS, type MetricDefinition } from '../metrics/definitions.js';
import { type GaugeValue, LockMetrics, type MetricSink } from '../metrics/lock-metrics.js';
import type { MetricsSettings } from '../metrics/metrics.options.js';

const PREFIX = 'nestjs_locked.';

/**
 * Exports the values of `LockMetrics` through an OpenTelemetry meter.
 *
 * @param declared the labels of the application's lock decorators
 */
export function recordMetrics(
  lockers: readonly Locker[],
  meter: Meter,
  attributes: Attributes,
  settings: MetricsSettings,
  declared: readonly LockLabels[],
): LockInstrumentation {
  const advice = { explicitBucketBoundaries: settings.buckets };
  const counters = createInstruments(COUNTERS, (name, definition) =>
    meter.createCounter(PREFIX + name, toMetricOptions(definition)),
  );
  const histograms = createInstruments(HISTOGRAMS, (name, definition) =>
    meter.createHistogram(PREFIX + name, { ...toMetricOptions(definition), advice }),
  );
  const sink: MetricSink = {
    add: (name, labels, value) => counters[name].add(value, { ...attributes, ...labels }),
    record: (name, labels, seconds) => histograms[name].record(seconds, { ...attributes, ...labels }),
  };
  const metrics = new LockMetrics(lockers, sink, settings, declared);
  const stoppers = createInstruments(GAUGES, (name, definition) => {
    const gauge = meter.createObservableGauge(PREFIX + name, toMetricOptions(definition));
    // These two gauges get no final 0 (see `observeGauge`). With it, every shutdown would look like an outage, and like
    // a job that last succeeded in 1970.
    const resets = name !== 'backend.up' && name !== 'job.last_success_timestamp';
    return observeGauge(gauge, attributes, () => metrics.readGauge(name), resets);
  });

  const stopGauges = (): void => {
    for (const stop of Object.values(stoppers)) stop();
  };

  return attach(lockers, metrics, stopGauges);
}

/**
 * The SDK keeps exporting the last value of a series that is no longer observed. With `resets`, such a series gets a
 * final value of 0, so that a closed application does not stay leader and a removed job does not stay overdue.
 *
 * @returns a function that stops reading the gauge
 */
function observeGauge(
  gauge: ObservableGauge,
  attributes: Attributes,
  read: () => Promise<GaugeValue[]>,
  resets: boolean,
): () => void {
  let isStopped = false;
  let previous: GaugeValue[] = [];
  const callback: ObservableCallback = async (result) => {
    // The SDK is iterating over its callbacks, so an immediate removal would make it skip the next one.
    if (isStopped) queueMicrotask(() => gauge.removeCallback(callback));
    const values = isStopped ? [] : await read();
    // A later observation of the same series replaces the zero.
    if (resets) for (const { labels } of previous) result.observe(0, { ...attributes, ...labels });
    for (const { labels, value } of values) result.observe(value, { ...attributes, ...labels });
    previous = values;
  };

  gauge.addCallback(callback);

  return () => {
    isStopped = true;
  };
}

function toMetricOptions({ description, unit }: MetricDefinition): MetricOptions {
  return { description, ...(unit && { unit }) };
}
