/*
 * Makes a Locker visible to operators: heartbeats, inspection, revocation and logs.
 *
 * Locking does almost nothing for this. The first use of a key starts a timer, which samples the local queues once a
 * second and stops when the Locker is idle again. A lock that is released before it is a second old is never reported.
 * Heartbeats are samples, so no grant ever depends on them, and their failures never reach a caller.
 */

import type { BackendClient } from '../backend/backend-client.js';
import { LockBackendError, type LostReason } from '../contract/errors.js';
import { getMaxRecordLength } from '../contract/marks.js';
import type { Caller } from '../lease/caller.js';
import type { IncidentListener } from '../lease/context.js';
import type { HeldLease } from '../lease/held-lease.js';
import type { KeyQueue } from '../queue/key-queue.js';
import type { Clock, ClockTimer } from '../time/clock.js';
import { describeOmitted, LogLimiter } from '../warnings/log-limiter.js';
import { exponentialDelay } from '../time/retry.js';
import { warn } from '../warnings/warn.js';
import { fitRecord, HEARTBEAT_INTERVAL_MS } from './heartbeat/heartbeat-record.js';
import { HeartbeatSlots } from './heartbeat/heartbeat-slots.js';
import { HeartbeatWriter } from './heartbeat/heartbeat-writer.js';
import { IncidentLog, type LockLogger } from './incident-log.js';
import { Inspector } from './inspector.js';
import { JobDirectory } from './job-directory.js';
import { LocalActivity } from './local-activity.js';
import { Revoker } from './revoker.js';

/** More entries than this never fit into a heartbeat. */
const MAX_REPORTED_ENTRIES = 250;
/** A backend that keeps failing gets fewer heartbeats, which leaves its capacity to renewals. */
const MAX_RETRY_DELAY_MS = 8_000;
/** The delay after an error that needs an operator, such as a missing table. */
const SETUP_RETRY_DELAY_MS = 60_000;
/** Other errors are logged after this many consecutive failures. */
const FAILURES_BEFORE_WARNING = 5;

export interface OperationsOptions {
  readonly lockerId: string;
  readonly instance: string;
  readonly heartbeat: boolean;
  readonly logger: LockLogger | undefined;
}

export class Operations implements IncidentListener<HeldLease> {
  readonly inspector: Inspector;
  readonly revoker: Revoker;
  readonly jobs: JobDirectory;
  readonly #local: LocalActivity;
  readonly #writer: HeartbeatWriter | undefined;
  readonly #log: IncidentLog | undefined;
  readonly #pauses: LogLimiter<'store-unavailable'>;
  #timer: ClockTimer | undefined;
  #beat: Promise<void> | undefined;
  #failure: { count: number; message: string; retryAt: number; isLogged: boolean } | undefined;
  #isClosed = false;

  constructor(
    private readonly client: BackendClient,
    private readonly clock: Clock,
    getQueues: () => readonly KeyQueue[],
    { lockerId, instance, heartbeat, logger }: OperationsOptions,
  ) {
    const slots = new HeartbeatSlots(client);
    const local = new LocalActivity(lockerId, instance, clock, getQueues);
    const getProblem = (): string | undefined => {
      if (!heartbeat) return '`heartbeat` is false.';
      // A Locker with nothing to report does not retry, so its last failure may be long over.
      return this.#failure && local.hasEntriesOlderThan(HEARTBEAT_INTERVAL_MS) ? this.#failure.message : undefined;
    };
    this.#local = local;
    this.inspector = new Inspector(client, clock, slots, local, getProblem);
    this.revoker = new Revoker(client, clock, slots, local, this.inspector);
    this.#log = logger && new IncidentLog(logger, clock, this.inspector);
    this.#pauses = new LogLimiter(clock, (id, count) =>
      warn(id, `${describeOmitted('failures of leader elections and scheduled jobs', count)} They will keep retrying.`),
    );
    this.jobs = new JobDirectory(client, clock, (error) =>
      this.#log?.logReportingFailure('This process could not add its jobs to the list that jobs() shows.', error),
    );
    if (!heartbeat || !client.backend.marks) return;
    const sample = { minAgeMs: HEARTBEAT_INTERVAL_MS, limit: MAX_REPORTED_ENTRIES };
    this.#writer = new HeartbeatWriter(slots, clock, {
      lockerId,
      createRecord: (at) => fitRecord(local.createRecord(at, sample), getMaxRecordLength(client.backend)),
      revoke: (id, reason) => local.revoke(id, reason),
    });
  }

  onKeyUsed(): void {
    if (this.#timer || this.#isClosed || !(this.#writer ?? this.#log)) return;
    this.#timer = this.clock.setTimer(() => this.#sample(), HEARTBEAT_INTERVAL_MS);
  }

  onTimeout(storeKey: string, call: Caller, waitedMs: number): void {
    // Leaders, jobs and caches handle their own timeouts.
    if (!this.#log || call.settings.role !== undefined) return;
    const logging = this.#log.logTimeout(storeKey, call, waitedMs).catch((error: unknown) => {
      this.#log?.logReportingFailure('The holder of a lock could not be looked up after a timeout.', error);
    });
    void this.client.background.track(logging);
  }

  onLost(lease: HeldLease, reason: LostReason): void {
    this.#log?.logLoss(lease, reason);
  }

  onPaused(label: string, error: Error): void {
    if (!this.#pauses.admit('store-unavailable')) return;
    const subject = label === '' ? 'A leader election or scheduled job' : JSON.stringify(label);
    warn('store-unavailable', `${subject} cannot use its lock backend and will keep retrying. ${error.message}`);
  }

  /** Call this after the last lease has ended. The backend client waits for the final write. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.jobs.close();
    this.#log?.flush();
    this.#pauses.flush();
    const writer = this.#writer;
    if (!writer || this.#failure) return;
    // A failure needs no handling: the record expires, and readers ignore holders that the backend does not confirm.
    void this.client.background.track(Promise.resolve(this.#beat).then(() => writer.leave())).catch(() => undefined);
  }

  #sample(): void {
    this.#timer = undefined;
    const writer = this.#writer;
    const isReporting = writer?.isReporting === true;
    // After a failure, an idle Locker lets its last record expire instead of retrying forever.
    if (this.#local.isIdle && (!isReporting || this.#failure)) return;
    this.onKeyUsed();
    this.#log?.logLongHolds(this.#local.leases);
    if (!writer || this.#beat || this.clock.mono() < (this.#failure?.retryAt ?? -Infinity)) return;
    if (!isReporting && !this.#local.hasEntriesOlderThan(HEARTBEAT_INTERVAL_MS)) return;
    this.#beat = writer
      .beat()
      .then(
        () => void (this.#failure = undefined),
        (error: unknown) => this.#onBeatFailed(error),
      )
      .finally(() => void (this.#beat = undefined));
  }

  #onBeatFailed(error: unknown): void {
    const { count = 0, isLogged = false } = this.#failure ?? {};
    const needsSetup = error instanceof LockBackendError && error.unprepared;
    const delayMs = needsSetup
      ? SETUP_RETRY_DELAY_MS
      : exponentialDelay(count, HEARTBEAT_INTERVAL_MS / 4, MAX_RETRY_DELAY_MS);
    const shouldLog = !isLogged && !this.#isClosed && (needsSetup || count + 1 >= FAILURES_BEFORE_WARNING);
    const message = error instanceof Error ? error.message : String(error);
    this.#failure = {
      count: count + 1,
      message,
      retryAt: this.clock.mono() + delayMs,
      isLogged: isLogged || shouldLog,
    };
    if (shouldLog)
      this.#log?.logReportingFailure(
        'This process cannot send heartbeats, so its locks cannot be listed or revoked.',
        error,
      );
  }
}
