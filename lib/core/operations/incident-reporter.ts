import type { BackendClient } from '../backend/backend-client.js';
import type { LostReason } from '../contract/errors.js';
import type { Caller } from '../lease/caller.js';
import type { IncidentListener, SkipCause } from '../lease/context.js';
import type { HeldLease } from '../lease/held-lease.js';
import type { Clock } from '../time/clock.js';
import { describeOmitted, LogLimiter } from '../warnings/log-limiter.js';
import { warn } from '../warnings/warn.js';
import type { HeartbeatLoop } from './heartbeat/heartbeat-loop.js';
import type { IncidentLog } from './incident-log.js';

/**
 * Passes the events of a Locker to its log and its heartbeat loop. If a leader election or a job cannot use the backend
 * (`onPaused`), that becomes a process warning instead, so it is reported even without a logger. A job that an operator
 * has paused (`onJobPaused`) goes to the log.
 */
export class IncidentReporter implements IncidentListener<HeldLease> {
  readonly #pauses: LogLimiter<'store-unavailable'>;

  constructor(
    private readonly client: BackendClient,
    clock: Clock,
    private readonly heartbeats: HeartbeatLoop,
    private readonly log: IncidentLog | undefined,
  ) {
    this.#pauses = new LogLimiter(clock, (id, count) =>
      warn(id, `${describeOmitted('failures of leader elections and scheduled jobs', count)} They will keep retrying.`),
    );
  }

  onKeyUsed(): void {
    this.heartbeats.schedule();
  }

  onTimeout(storeKey: string, call: Caller, waitedMs: number): void {
    // Leaders, jobs and caches handle their own timeouts.
    if (!this.log || call.settings.role !== undefined) return;

    const logging = this.log.logTimeout(storeKey, call, waitedMs).catch((error: unknown) => {
      this.log?.logReportingFailure('The holder of a lock could not be looked up after a timeout.', error);
    });
    void this.client.background.track(logging);
  }

  onLost(lease: HeldLease, reason: LostReason): void {
    this.log?.logLoss(lease, reason);
  }

  onPaused(label: string, error: Error): void {
    if (!this.#pauses.admit('store-unavailable')) return;

    const subject = label === '' ? 'A leader election or scheduled job' : JSON.stringify(label);
    warn('store-unavailable', `${subject} cannot use its lock backend and will keep retrying. ${error.message}`);
  }

  onRunLeftBehind(lease: HeldLease): void {
    this.log?.logRunLeftBehind(lease);
  }

  onTicksSkipped(lease: HeldLease, cause: SkipCause): void {
    this.log?.logSkippedTicks(lease, cause);
  }

  onTickMissed(storeKey: string, tick: number): void {
    this.log?.logMissedTick(storeKey, tick);
  }

  onJobPaused(storeKey: string, reason: string): void {
    this.log?.logPausedJob(storeKey, reason);
  }

  /** Reports how many lines the rate limits have omitted. */
  flush(): void {
    this.log?.flush();
    this.#pauses.flush();
  }
}
