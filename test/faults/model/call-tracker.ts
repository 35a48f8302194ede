import type { Clock } from '../../../lib/core/time/clock.js';
import { OPERATION_TIMEOUT_MS } from '../../../lib/core/contract/deadline.js';
import { isLockError } from '../../../lib/core/index.js';
import type { CallOptions } from './commands.js';
import type { ModelClient } from './model-runner.js';
import { MAX_LATENCY_MS } from './network.js';
import type { RunReport } from './run-report.js';

/** How long after the wait timeout the core still accepts the reply to an attempt that is in flight. */
const GRACE_MS = 50;
/**
 * The round trips that a call with `wait: 0` may take: a release or a cancellation that is in flight, the release of a
 * grant that nobody wants any more, the check for a waiting writer, and its own attempt. Each local call ahead of it
 * may take as many.
 */
const ROUND_TRIPS_PER_CALL = 4;

/** One call to `acquire()`, `tryAcquire()` or `using()`, until it gets a lease or fails. */
export interface Call<Client extends ModelClient = ModelClient> {
  readonly client: Client;
  readonly key: string;
  readonly options: CallOptions;
  readonly startedAt: number;
  readonly abortController: AbortController;
  /** Whether a holder or another waiter in the same process was ahead of this call. */
  readonly isQueuedLocally: boolean;
  /** The number of calls for this key that were pending in the same process when this call began. */
  readonly callsAhead: number;
  /**
   * The longest lease of this call and of the calls ahead of it in the local queue. The queue may have requested that
   * lease.
   */
  readonly longestLease: number;
}

/** Reports whether a key may have been held. */
export interface Occupancy {
  getStates(key: string): { mayBeTakenSince(since: number): boolean };
}

/** Tracks the pending calls, and checks that each outcome has a valid cause. */
export class CallTracker<Client extends ModelClient> {
  readonly #pending = new Set<Call<Client>>();

  constructor(
    private readonly globalClock: Clock,
    private readonly oracle: Occupancy,
    private readonly report: RunReport,
  ) {}

  /** The pending calls of live processes. */
  get pending(): Call<Client>[] {
    return [...this.#pending].filter(({ client }) => !client.isDead);
  }

  begin(client: Client, key: string, options: CallOptions, isHeld: boolean): Call<Client> {
    const abortController = new AbortController();
    const queue = this.pending.filter((other) => other.client === client && other.key === key);
    const isQueuedLocally = isHeld || queue.length > 0;
    const longestLease = Math.max(options.lease, ...queue.map((other) => other.longestLease));
    const call: Call<Client> = {
      client,
      key,
      options,
      startedAt: this.globalClock.mono(),
      abortController,
      isQueuedLocally,
      callsAhead: queue.length,
      longestLease,
    };
    this.#pending.add(call);
    return call;
  }

  /** Records that the call got a lease. The lease checker takes over from here. */
  onGranted(call: Call<Client>): void {
    this.#end(call);
    this.report.count('granted');
    if (call.abortController.signal.aborted)
      this.report.addViolation('a call was granted a lease after it was aborted');
  }

  onFailed(call: Call<Client>, error: unknown): void {
    this.#end(call);
    if (!isLockError(error)) {
      this.report.addViolation(`A call failed with an unexpected error: ${String(error)}`);
      return;
    }
    this.report.count(error.code);
    if (!this.#isErrorJustified(call, error.code))
      this.report.addViolation(`${call.key}: a call failed with ${error.code} without a cause`);
  }

  /** Records that `tryAcquire()` returned `undefined`. */
  onBusy(call: Call<Client>): void {
    this.#end(call);
    this.report.count('busy');
    if (!this.#isErrorJustified(call, 'LOCK_BUSY'))
      this.report.addViolation(`${call.key}: a free key was reported as busy`);
  }

  /** Checks that no caller in a healthy process keeps waiting for a free key. */
  check(holds: (client: Client, key: string) => boolean): void {
    for (const call of this.pending) {
      const { client, key, startedAt, longestLease } = call;
      // A waiter that misses the wake-up notification polls at the renewal interval of the first call in its local
      // queue.
      const maxDelayMs = OPERATION_TIMEOUT_MS + longestLease;
      const now = this.globalClock.mono();
      if (now - startedAt < maxDelayMs || client.hadFaultWithin(maxDelayMs) || !client.isRunning) continue;
      const mayBeTaken = this.oracle.getStates(key).mayBeTakenSince(now - maxDelayMs) || holds(client, key);
      if (!mayBeTaken) this.report.addViolation(`${key}: a caller is still waiting for a free key`);
    }
  }

  /** Checks that a call with `wait: 0` has answered promptly, whatever other callers did before it. */
  #end(call: Call<Client>): void {
    this.#pending.delete(call);
    const { client, key, options, startedAt, callsAhead } = call;
    const tookMs = this.globalClock.mono() - startedAt;
    const maxMs = (1 + callsAhead) * ROUND_TRIPS_PER_CALL * 2 * MAX_LATENCY_MS;
    if (options.wait === 0 && tookMs > maxMs && !this.#hadFault(call) && !client.isDead)
      this.report.addViolation(`${key}: a call with \`wait: 0\` answered after ${tookMs.toFixed(0)} ms`);
  }

  /** A fault from before the call can still delay the local queue. */
  #hadFault({ client, startedAt }: Call<Client>): boolean {
    return client.hadFaultWithin(this.globalClock.mono() - startedAt + 2 * OPERATION_TIMEOUT_MS);
  }

  #isErrorJustified(call: Call<Client>, code: string): boolean {
    const { client, key, options, startedAt, abortController, isQueuedLocally } = call;
    const now = this.globalClock.mono();
    const hadFault = this.#hadFault(call);
    const mayBeTaken = this.oracle.getStates(key).mayBeTakenSince(startedAt);
    switch (code) {
      case 'LOCK_BUSY':
        return mayBeTaken || isQueuedLocally;
      case 'LOCK_TIMEOUT': {
        const waitedMs = now - startedAt;
        if (waitedMs < options.wait) return false;
        return (
          hadFault || ((mayBeTaken || isQueuedLocally) && waitedMs <= options.wait + GRACE_MS + 2 * MAX_LATENCY_MS)
        );
      }
      case 'LOCK_BACKEND':
        return hadFault;
      case 'LOCK_ABORTED':
        return abortController.signal.aborted;
      case 'LOCK_SHUTDOWN':
        return client.isClosing;
      default:
        return false;
    }
  }
}
