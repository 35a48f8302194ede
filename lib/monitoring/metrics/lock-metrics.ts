/*
 * Computes the metrics, independently of the library that exports them. Counters and histograms are updated by each
 * call. Gauges are read from the local queues when they are scraped, so they cannot drift.
 *
 * In a leader election, a candidate waits and a leader holds for as long as its process runs. Leaders are therefore
 * left out of the durations and of the held, waiting and oldest-hold gauges, where they would hide every real problem.
 */

import type { Settings } from '../../core/contract/options.js';
import type { LostReason } from '../../core/contract/errors.js';
import type { LockEvent } from '../../core/diagnostics/channel.js';
import { getProbe } from '../../core/locker-probe.js';
import type { CallObserver, RunOutcome } from '../../core/diagnostics/observed-call.js';
import type { Locker } from '../../core/locker.js';
import type { JobStatus } from '../../core/recipes/jobs/records/job.status.js';
import { getBacklog, getLocalBacklog } from '../../nest/messages/backlog.js';
import { BackendStatus } from '../backend-status.js';
import { isRoutineRefusal, type LockLabels, toLockLabels } from '../labels.js';
import type { CounterName, GaugeName, HistogramName } from './definitions.js';
import { LabelRegistry } from './label-registry.js';
import type { MetricsSettings } from './metrics.options.js';

/** The label values that the alerts in the manual use. Their counters start at zero: see `#initialise`. */
const ALERTED_LOSSES: readonly LostReason[] = ['expired', 'taken', 'session'];
const ALERTED_OUTCOMES: readonly RunOutcome[] = ['failed', 'givenUp'];

type Labels = Readonly<Record<string, string>>;

/** The counters and histograms of a metrics library. */
export interface MetricSink {
  add(name: CounterName, labels: Labels, value: number): void;
  record(name: HistogramName, labels: Labels, seconds: number): void;
}

export interface GaugeValue {
  readonly labels: Labels;
  readonly value: number;
}

export class LockMetrics {
  readonly #labels: LabelRegistry;
  readonly #statuses: readonly BackendStatus[];

  /** @param declared the labels of the application's decorators */
  constructor(
    private readonly lockers: readonly Locker[],
    private readonly sink: MetricSink,
    { knownLabels, maxLabels }: MetricsSettings,
    declared: readonly LockLabels[],
  ) {
    this.#statuses = lockers.map((locker) => new BackendStatus(locker));
    this.#labels = new LabelRegistry(maxLabels, (labels) => this.#initialise(labels));
    const known = lockers.flatMap(({ name }) => knownLabels.map((label) => toLockLabels(name, { label })));
    for (const labels of [...declared, ...known]) this.#labels.declare(labels);
  }

  onCall({ name }: LockEvent, settings: Settings): CallObserver {
    const { sink } = this;
    const labels = this.#resolve(name, settings);
    const isTimed = labels.role !== 'leader';
    return {
      onWaitEnded({ code, waitedMs }) {
        if (code !== undefined && isRoutineRefusal(labels.role, code)) return;
        sink.add('calls', labels, 1);
        if (code !== undefined) sink.add('refused', { ...labels, code }, 1);
        if (isTimed) sink.record('wait.duration', labels, waitedMs / 1000);
      },
      onLeaseLost(reason) {
        sink.add('lost', { ...labels, reason }, 1);
      },
      onHoldEnded(heldMs, isUnused) {
        if (isTimed && !isUnused) sink.record('hold.duration', labels, heldMs / 1000);
      },
    };
  }

  onRunEnded({ name, label }: LockEvent, outcome: RunOutcome): void {
    const labels = withoutRole(this.#resolve(name, { label, role: 'job' }));
    this.sink.add('job.runs', { ...labels, outcome }, 1);
  }

  /** Never rejects, and waits for the backend for a limited time only. See {@link BackendStatus}. */
  async readGauge(name: GaugeName): Promise<GaugeValue[]> {
    switch (name) {
      case 'backend.up':
        await this.#refreshStatuses();
        return this.#getBackendStates();
      case 'job.overdue':
        return await this.#readJobGauge(({ overdueMs }) => overdueMs, Math.max);
      case 'job.last_success_timestamp':
        return await this.#readJobGauge(({ lastSuccess }) => lastSuccess?.getTime(), Math.min);
      case 'held':
      case 'waiting':
      case 'oldest_hold':
      case 'leader':
        return this.#readLocalGauge(name);
    }
  }

  async #refreshStatuses(): Promise<void> {
    await Promise.all(this.#statuses.map((status) => status.refresh()));
  }

  #readLocalGauge(name: 'held' | 'waiting' | 'oldest_hold' | 'leader'): GaugeValue[] {
    const values = new Map<LockLabels, number>();

    for (const locker of this.lockers) {
      const { queues, context } = getProbe(locker);

      const update = (settings: Settings, change: (value: number) => number): void => {
        const labels = this.#resolve(locker.name, settings);
        values.set(labels, change(values.get(labels) ?? 0));
      };

      const now = context.clock.mono();

      if (name === 'waiting') {
        const queuedCalls = [...getBacklog(locker).queuedCalls, ...getLocalBacklog(locker).queuedCalls];
        for (const settings of queuedCalls) update(settings, (count) => count + 1);
      }

      for (const queue of queues.values()) {
        if (name === 'waiting') {
          for (const { settings } of queue.waitingCallers) update(settings, (count) => count + 1);
          continue;
        }

        // A revoked lease counts as held while it blocks its key, but its holder is no longer a leader.
        for (const { settings, grantedAt, isLive } of queue.leases) {
          if (name === 'oldest_hold') update(settings, (age) => Math.max(age, (now - grantedAt) / 1000));
          else if (name === 'held' || isLive) update(settings, (count) => count + 1);
        }
      }
    }

    return this.#labels.all
      .filter(({ role }) => (role === 'leader') === (name === 'leader'))
      .map((labels) => ({ labels: name === 'leader' ? withoutRole(labels) : labels, value: values.get(labels) ?? 0 }));
  }

  /** @param pickWorst selects the value to report if several jobs share a label */
  async #readJobGauge(
    getMs: (job: JobStatus) => number | undefined,
    pickWorst: (a: number, b: number) => number,
  ): Promise<GaugeValue[]> {
    await this.#refreshStatuses();
    const values = new Map<LockLabels, number>();

    for (const { locker, jobs } of this.#statuses) {
      for (const job of jobs) {
        const labels = this.#resolve(locker.name, { label: job.label, role: 'job' });
        const ms = getMs(job);
        if (ms !== undefined) values.set(labels, pickWorst(values.get(labels) ?? ms, ms));
      }
    }

    return [...values].map(([labels, ms]) => ({ labels: withoutRole(labels), value: ms / 1000 }));
  }

  #getBackendStates(): GaugeValue[] {
    const states = new Map<string, boolean>();

    for (const { locker, isUp } of this.#statuses) {
      if (isUp !== undefined) states.set(locker.name, isUp && states.get(locker.name) !== false);
    }

    return [...states].map(([backend, isUp]) => ({ labels: { backend }, value: isUp ? 1 : 0 }));
  }

  #resolve(backend: string, settings: Pick<Settings, 'label' | 'role'>): LockLabels {
    return this.#labels.resolve(toLockLabels(backend, settings));
  }

  /**
   * A series that first appears with the value 1 shows no increase, so an alert would miss its first event. Hosted
   * monitoring bills for each series, so only the calls and the counters of the manual's alerts start at zero.
   */
  #initialise(labels: LockLabels): void {
    const { sink } = this;
    const code = 'LOCK_TIMEOUT';

    sink.add('calls', labels, 0);
    if (!isRoutineRefusal(labels.role, code)) sink.add('refused', { ...labels, code }, 0);
    for (const reason of ALERTED_LOSSES) sink.add('lost', { ...labels, reason }, 0);

    if (labels.role === 'job') {
      for (const outcome of ALERTED_OUTCOMES) sink.add('job.runs', { ...withoutRole(labels), outcome }, 0);
    }
  }
}

function withoutRole({ backend, lock }: LockLabels): Labels {
  return { backend, lock };
}
