import type { BackendClient } from '../../backend/backend-client.js';
import { LockBackendError } from '../../contract/errors.js';
import type { Clock, ClockTimer } from '../../time/clock.js';
import { exponentialDelay } from '../../time/retry.js';
import type { IncidentLog } from '../incident-log.js';
import type { LocalActivity } from '../local-activity.js';
import { HEARTBEAT_INTERVAL_MS } from './heartbeat-record.js';
import type { HeartbeatWriter } from './heartbeat-writer.js';

/** A backend that keeps failing gets fewer heartbeats, which leaves its capacity to renewals. */
const MAX_RETRY_DELAY_MS = 8_000;
/** The delay after an error that needs an operator, such as a missing table. */
const SETUP_RETRY_DELAY_MS = 60_000;
/** Other errors are logged after this many consecutive failures. */
const FAILURES_BEFORE_WARNING = 5;

/** The consecutive failures since the last successful heartbeat. */
interface Failure {
  readonly count: number;
  readonly message: string;
  readonly retryAt: number;
  readonly isLogged: boolean;
}

/**
 * Once a second, sends a heartbeat and logs the long holds. The timer runs only while the Locker is in use. At most one
 * heartbeat is in flight, and failed ones are retried with backoff.
 */
export class HeartbeatLoop {
  #timer: ClockTimer | undefined;
  #beat: Promise<void> | undefined;
  #failure: Failure | undefined;
  #isClosed = false;

  constructor(
    private readonly client: BackendClient,
    private readonly clock: Clock,
    private readonly local: LocalActivity,
    /** `undefined` if heartbeats are off, or the backend cannot store them. */
    private readonly writer: HeartbeatWriter | undefined,
    private readonly log: IncidentLog | undefined,
  ) {}

  /** The error message that explains why other processes cannot see this Locker's locks, if there is one. */
  get problem(): string | undefined {
    // A Locker with nothing to report does not retry, so its last failure may be long over.
    return this.#failure && this.local.hasEntriesOlderThan(HEARTBEAT_INTERVAL_MS) ? this.#failure.message : undefined;
  }

  /** Schedules the next sample, unless one is already scheduled. */
  schedule(): void {
    if (this.#timer || this.#isClosed) return;
    if (!this.writer && !this.log) return;

    this.#timer = this.clock.setTimer(() => this.#sample(), HEARTBEAT_INTERVAL_MS);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();

    const { writer } = this;
    if (!writer || this.#failure) return;

    const leaving = Promise.resolve(this.#beat).then(() => writer.leave());
    // A failure needs no handling: the record expires, and readers ignore holders that the backend does not confirm.
    void this.client.background.track(leaving).catch(() => undefined);
  }

  #sample(): void {
    this.#timer = undefined;
    // After a failure, an idle Locker lets its last record expire instead of retrying forever.
    if (this.local.isIdle && (!this.writer?.isReporting || this.#failure)) return;

    this.schedule();
    this.log?.logLongHolds(this.local.leases);
    this.#beatIfDue();
  }

  #beatIfDue(): void {
    const { writer } = this;
    if (!writer || this.#beat) return;
    if (this.#failure && this.clock.mono() < this.#failure.retryAt) return;
    if (!writer.isReporting && !this.local.hasEntriesOlderThan(HEARTBEAT_INTERVAL_MS)) return;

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

    if (shouldLog) {
      this.log?.logReportingFailure(
        'This process cannot send heartbeats, so its locks cannot be listed or revoked.',
        error,
      );
    }
  }
}
