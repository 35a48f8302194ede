import {
  type Attributes,
  createNoopMeter,
  type MeterProvider,
  metrics,
  trace,
  type TracerProvider,
} from '@opentelemetry/api';
import { assertKnownOptions, parseBoolean } from '../../core/contract/option-checks.js';
import type { Locker } from '../../core/locker.js';
import { warn } from '../../core/warnings/warn.js';
import { attach, type LockInstrumentation, toLockerList } from '../attachment.js';
import type { LockLabels } from '../labels.js';
import { type LockMetricsOptions, METRICS_OPTION_NAMES, parseMetricsOptions } from '../metrics/metrics.options.js';
import { recordMetrics } from './opentelemetry.metrics.js';
import { traceCalls } from './opentelemetry.spans.js';

const SCOPE = 'nestjs-locked';
const NO_METER_PROVIDER =
  'The lock metrics are not recorded, because OpenTelemetry has no meter provider, or it has shut down. Start the SDK with a metric reader before the application, or set `metrics: false`.';

/** Options of {@link LockOpenTelemetryModule} and {@link instrumentLocks}. */
export interface LockOpenTelemetryOptions extends LockMetricsOptions {
  /** Whether to record metrics. Default: `true`. */
  readonly metrics?: boolean | undefined;
  /** Whether to record spans. Default: `true`. */
  readonly spans?: boolean | undefined;
  /** Default: the global meter provider, which must be registered first. */
  readonly meterProvider?: MeterProvider | undefined;
  /** Default: the global tracer provider. */
  readonly tracerProvider?: TracerProvider | undefined;
  /** Added to every metric and span, for example to distinguish two applications that share a provider. */
  readonly attributes?: Attributes | undefined;
}

/**
 * Records OpenTelemetry metrics and spans for one or more Lockers, until those Lockers close. In a NestJS application,
 * import {@link LockOpenTelemetryModule} instead.
 *
 * @throws LockOptionsError if an option is invalid
 */
export function instrumentLocks(
  lockers: Locker | readonly Locker[],
  options: LockOpenTelemetryOptions = {},
): LockInstrumentation {
  return instrument(toLockerList(lockers), options, []);
}

/** Implements `instrumentLocks()` and the module. `declared` has the labels of the application's lock decorators. */
export function instrument(
  lockers: readonly Locker[],
  options: LockOpenTelemetryOptions,
  declared: readonly LockLabels[],
): LockInstrumentation {
  const ownOptionNames = ['metrics', 'spans', 'meterProvider', 'tracerProvider', 'attributes'];
  assertKnownOptions(options, [...ownOptionNames, ...METRICS_OPTION_NAMES]);
  const hasMetrics = parseBoolean('metrics', options.metrics ?? true);
  const hasSpans = parseBoolean('spans', options.spans ?? true);
  const settings = parseMetricsOptions(options);
  const { meterProvider = metrics, tracerProvider = trace, attributes = {} } = options;
  const parts: LockInstrumentation[] = [];

  if (hasMetrics) {
    const meter = meterProvider.getMeter(SCOPE);
    // Unlike a tracer, a meter does not start to work when the SDK starts later.
    if (meter === createNoopMeter()) warn('metrics-no-provider', NO_METER_PROVIDER);
    parts.push(recordMetrics(lockers, meter, attributes, settings, declared));
  }

  if (hasSpans) {
    const onCall = traceCalls(tracerProvider.getTracer(SCOPE), attributes);
    parts.push(attach(lockers, { onCall }, () => undefined));
  }

  return {
    close() {
      for (const part of parts) part.close();
    },
  };
}
