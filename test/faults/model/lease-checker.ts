import { isLockError, type Lease, LockLostError, type LostReason } from '../../../lib/core/index.js';
import type { Clock } from '../../../lib/core/time/clock.js';
import type { Grant } from '../../support/core/faulty-backend.js';
import type { BackendOracle } from './backend-oracle.js';
import type { CallOptions } from './commands.js';
import type { MemoryClient } from './memory-client.js';
import { MAX_LATENCY_MS } from './network.js';
import type { RunReport } from './run-report.js';

export interface MemoryTrackedLease {
  readonly client: MemoryClient;
  readonly lease: Lease;
  readonly options: CallOptions;
  readonly grant: Grant;
  readonly grantedAt: number;
  lossReason: LostReason | undefined;
}

/**
 * Tracks the leases that callers have received, and checks mutual exclusion, token order and the reporting of losses.
 */
export class LeaseChecker {
  readonly #all: MemoryTrackedLease[] = [];
  /** The highest token of each key. */
  readonly #tokens = new Map<string, bigint>();

  constructor(
    private readonly globalClock: Clock,
    private readonly oracle: BackendOracle,
    private readonly report: RunReport,
  ) {}

  get live(): MemoryTrackedLease[] {
    return this.#all.filter(
      ({ lease, client }) => !client.isDead && (lease.state === 'held' || lease.state === 'suspect'),
    );
  }

  onGranted(client: MemoryClient, lease: Lease, options: CallOptions): MemoryTrackedLease {
    const { storeKey: key, token } = lease;
    const grant = client.backend.findGrant(key, token);
    if (!grant) throw new Error('The lease has a token that the backend did not grant.');
    const tracked: MemoryTrackedLease = {
      client,
      lease,
      options,
      grant,
      grantedAt: this.globalClock.mono(),
      lossReason: undefined,
    };
    if (!this.#isExempt(tracked)) this.#checkGrant(tracked);
    this.#all.push(tracked);
    lease.signal.addEventListener('abort', () => this.#onLost(tracked, lease.signal.reason));
    return tracked;
  }

  #checkGrant(tracked: MemoryTrackedLease): void {
    const { client, lease, options, grant } = tracked;
    const { storeKey: key, token } = lease;
    const isHandedOver = token > grant.first;
    if (isHandedOver && !this.#passesAssertHeld(tracked))
      this.report.addViolation(`${key}: a local handover produced a lease that fails assertHeld()`);
    if (grant.deadline - client.clock.mono() < options.lease / 2)
      this.report.addViolation(`${key}: a lease was granted with less than half of its time left`);
    for (const other of this.live) {
      if (other.lease.storeKey === key && !this.#isExempt(other) && this.#appearsValid(other)) {
        this.report.addViolation(
          `${key}: a lease was granted while token ${String(other.lease.token)} was still valid`,
        );
      }
    }
    if (token <= (this.#tokens.get(key) ?? 0n))
      this.report.addViolation(`${key}: token ${String(token)} did not increase`);
    this.#tokens.set(key, token);
  }

  /** Checks the invariants that must hold at all times, including between events. */
  check(): void {
    const now = this.globalClock.mono();
    for (const tracked of this.live) {
      const { client, lease, grant } = tracked;
      const { storeKey: key } = lease;
      if (lease.remainingMs > 0 && client.clock.mono() + lease.remainingMs > grant.deadline) {
        this.report.addViolation(`${key}: remainingMs exceeds the deadline that the backend returned`);
      }
      if (client.isRunning && lease.remainingMs > 0 && !this.#passesAssertHeld(tracked))
        this.report.addViolation(`${key}: remainingMs is positive although assertHeld() throws`);
      if (client.isRunning && client.clock.mono() >= grant.deadline)
        this.report.addViolation(`${key}: the holder was not notified that its lease expired`);
      if (this.#isExempt(tracked) || this.oracle.getStates(key).mayBelongTo(grant.owner, now)) continue;
      if (this.#appearsValid(tracked))
        this.report.addViolation(`${key}: a lease is still valid after it ended in the backend`);
    }
  }

  /** Checks a process that has just resumed. Its leases must report the correct state before any of its timers fire. */
  onResumed(client: MemoryClient): void {
    for (const tracked of this.live) if (tracked.client === client) this.#passesAssertHeld(tracked);
    this.check();
  }

  /**
   * A lease is exempt while its machine is suspended and runs no code, or if its key was deleted, which the holder
   * cannot know.
   */
  #isExempt({ client, grant }: MemoryTrackedLease): boolean {
    return (!client.isRunning && client.clock.mono() < this.globalClock.mono()) || this.oracle.isEvicted(grant.owner);
  }

  #appearsValid(tracked: MemoryTrackedLease): boolean {
    return tracked.lease.remainingMs > 0 && this.#passesAssertHeld(tracked);
  }

  #passesAssertHeld({ lease, client, grant }: MemoryTrackedLease): boolean {
    try {
      lease.assertHeld();
    } catch (error) {
      if (!isLockError(error)) throw error;
      return false;
    }
    if (client.clock.mono() >= grant.deadline)
      this.report.addViolation(`${lease.storeKey}: assertHeld() passed after the deadline`);
    return true;
  }

  #onLost(tracked: MemoryTrackedLease, error: unknown): void {
    const { client, lease, grant } = tracked;
    if (!(error instanceof LockLostError)) {
      this.report.addViolation(`The signal of a lease was aborted with an unexpected reason: ${String(error)}`);
      return;
    }
    tracked.lossReason = error.reason;
    this.report.count(`lost: ${error.reason}`);
    if (error.reason === 'taken' || error.reason === 'expired') this.oracle.onLost(grant.owner);
    if (!this.#isLossJustified(tracked, error.reason))
      this.report.addViolation(`${lease.storeKey}: a lease was lost (${error.reason}) without a cause`);
    const isLate = client.clock.mono() >= grant.deadline && client.resumedAt !== this.globalClock.mono();
    if (error.reason === 'expired' && isLate)
      this.report.addViolation(`${lease.storeKey}: the holder was notified only after the deadline`);
  }

  #isLossJustified({ client, options, grantedAt, grant }: MemoryTrackedLease, reason: LostReason): boolean {
    switch (reason) {
      // The window covers a renewal, its timeout and the longest retry delay. Without a fault in it, a renewal
      // succeeds.
      case 'expired':
        return client.hadFaultWithin(0.45 * options.lease + 4 * MAX_LATENCY_MS);
      case 'taken':
        return this.oracle.isEvicted(grant.owner) || client.hadFaultWithin(options.lease);
      case 'maxHold':
        return options.maxHold !== undefined && this.globalClock.mono() - grantedAt >= 0;
      case 'shutdown':
        return client.isClosing;
      default:
        return false;
    }
  }
}
