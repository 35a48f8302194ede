/*
 * The metrics that both integrations export. OpenTelemetry uses these names after the prefix `nestjs_locked.`. The
 * Prometheus names follow OpenTelemetry's rules for Prometheus, although its exporter for Node omits `_seconds`.
 */

export interface MetricDefinition {
  readonly description: string;
  readonly labelNames: readonly string[];
  readonly unit?: 's';
  /** How the values of several workers are combined. Default: their sum. */
  readonly aggregator?: 'max' | 'min';
}

const LOCK_LABELS = ['backend', 'lock', 'role'];

export const COUNTERS = {
  calls: { description: 'Calls that requested a lock, whether granted or refused.', labelNames: LOCK_LABELS },
  refused: { description: 'Calls that did not get their lock.', labelNames: [...LOCK_LABELS, 'code'] },
  lost: { description: 'Leases that ended before their holder released them.', labelNames: [...LOCK_LABELS, 'reason'] },
  'job.runs': {
    description: 'Runs of scheduled jobs that this process has ended.',
    labelNames: ['backend', 'lock', 'outcome'],
  },
} satisfies Record<string, MetricDefinition>;

export const HISTOGRAMS = {
  'wait.duration': { description: 'Time until a call was granted or refused.', labelNames: LOCK_LABELS, unit: 's' },
  'hold.duration': { description: 'Time until a lock was released or lost.', labelNames: LOCK_LABELS, unit: 's' },
} satisfies Record<string, MetricDefinition>;

export const GAUGES = {
  held: { description: 'Leases that this process holds.', labelNames: LOCK_LABELS },
  waiting: { description: 'Callers in this process that are waiting for a lock.', labelNames: LOCK_LABELS },
  oldest_hold: {
    description: 'Age of the oldest lease that this process holds.',
    labelNames: LOCK_LABELS,
    unit: 's',
    aggregator: 'max',
  },
  leader: { description: 'Leader elections that this process leads.', labelNames: ['backend', 'lock'] },
  'job.overdue': {
    description: 'How late the next run of a scheduled job is.',
    labelNames: ['backend', 'lock'],
    unit: 's',
    aggregator: 'max',
  },
  'job.last_success_timestamp': {
    description: 'Unix time at which a scheduled job last succeeded, in any process.',
    labelNames: ['backend', 'lock'],
    unit: 's',
    aggregator: 'max',
  },
  'backend.up': {
    description: '1 if the lock backend responded to the last ping, otherwise 0.',
    labelNames: ['backend'],
    aggregator: 'min',
  },
} satisfies Record<string, MetricDefinition>;

export type CounterName = keyof typeof COUNTERS;
export type HistogramName = keyof typeof HISTOGRAMS;
export type GaugeName = keyof typeof GAUGES;

/** In seconds: from a local handover to a long job. The default `wait` of 15 s has its own bucket. */
export const DEFAULT_BUCKETS = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 15, 30, 60, 300, 1800];

/** Creates one instrument for each definition. */
export function createInstruments<Name extends string, Instrument>(
  definitions: Readonly<Record<Name, MetricDefinition>>,
  create: (name: Name, definition: MetricDefinition) => Instrument,
): Record<Name, Instrument> {
  const names = Object.keys(definitions) as Name[];
  return Object.fromEntries(names.map((name) => [name, create(name, definitions[name])])) as Record<Name, Instrument>;
}
