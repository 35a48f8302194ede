import { isLockError, type Lease, LockLostError, type LostReason } from '../../../lib/core/index.js';
import type { CallOptions } from './commands.js';
import type { LeaseTracker, TrackedLease } from './model-runner.js';
import type { RealClient } from './real-client.js';
import type { RunReport } from './run-report.js';

export interface RealTrackedLease extends TrackedLease<RealClient> {
  lossReason: LostReason | undefined;
}

/**
 * Tracks leases on a real backend, whose internal state is unknown. Checks mutual exclusion, token order and the
 * reasons for losses.
 */
export class RealLeaseChecker implements LeaseTracker<RealClient, RealTrackedLease> {
  readonly #all: RealTrackedLease[] = [];
  readonly #tokens = new Map<string, bigint>();

  constructor(private readonly report: RunReport) {}

  get live(): RealTrackedLease[] {
    return this.#all.filter(
      ({ lease, client }) => !client.isDead && (lease.state === 'held' || lease.state === 'suspect'),
    );
  }

  onGranted(client: RealClient, lease: Lease, options: CallOptions): RealTrackedLease {
    const { storeKey: key, token } = lease;
    const tracked: RealTrackedLease = { client, lease, options, lossReason: undefined };
    for (const other of this.live) {
      if (other.lease.storeKey === key && appearsValid(other.lease)) {
        this.report.addViolation(
          `${key}: a lease was granted while token ${String(other.lease.token)} was still valid`,
        );
      }
    }
    if (token <= (this.#tokens.get(key) ?? 0n))
      this.report.addViolation(`${key}: token ${String(token)} did not increase`);
    this.#tokens.set(key, token);
    this.#all.push(tracked);
    lease.signal.addEventListener('abort', () => this.#onLost(tracked, lease.signal.reason));
    return tracked;
  }

  #onLost(tracked: RealTrackedLease, error: unknown): void {
    if (!(error instanceof LockLostError)) {
      this.report.addViolation(`The signal of a lease was aborted with an unexpected reason: ${String(error)}`);
      return;
    }
    tracked.lossReason = error.reason;
    this.report.count(`lost: ${error.reason}`);
    const { client, options } = tracked;
    const isJustified = { maxHold: options.maxHold !== undefined, shutdown: client.isClosing, forced: false };
    if (error.reason in isJustified && !isJustified[error.reason as keyof typeof isJustified]) {
      this.report.addViolation(`${tracked.lease.storeKey}: a lease was lost (${error.reason}) without a cause`);
    }
  }
}

function appearsValid(lease: Lease): boolean {
  if (lease.remainingMs <= 0) return false;
  try {
    lease.assertHeld();
    return true;
  } catch (error) {
    if (isLockError(error)) return false;
    throw error;
  }
}
