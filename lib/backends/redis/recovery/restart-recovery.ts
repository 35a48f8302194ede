/*
 * A server that has restarted or taken over may lack locks that are still held. A process that finds such a server does
 * two things: it pauses (uses no new grant for a while), and its holders restore their locks (write them again).
 *
 * Invariant: a restore succeeds only if nobody else can have held the key since the holder's last contact with a server that
 * had its lock. Otherwise the lease is lost, and the holder is told. The evidence is:
 *
 * - For the current server, the key's floor (its last fencing token), which every grant raises (see
 *   `lua/restore.script.ts`). A promoted replica may have granted the key while the old master still served the holder.
 *   A floor does not show which of the two servers wrote it, so any grant during the replica's uptime prevents the
 *   restore.
 * - For a server that came and went unnoticed, the elapsed time. That server started after the last contact, and each
 *   process paused when it found it. So the restore must be answered before the last contact is as old as the pause.
 *   That is also why the pause does not depend on the lease of a request. The limit is the short pause, unless a ping
 *   after the grant has found no replica. A replica that attaches later copies the lock.
 *
 * Only a valid lease is restored, and only after its server was replaced.
 *
 * A process that has known no earlier server does not pause. The floor reveals its grants, unless another restart loses it
 * before the holder has reconnected. Other lock libraries leave no floor.
 */

import { setImmediate } from 'node:timers/promises';
import { runInRootContext } from '../../../core/async-context/root-context.js';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';
import { markAsPause } from '../../../core/backend/grant-pause.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { TIMEOUT_SHARES } from '../../../core/contract/timeout-shares.js';
import { systemClock } from '../../../core/time/clock.js';
import { withTimeout } from '../../../core/time/watchdog.js';
import { Fifo, type FifoEntry } from '../../../core/util/fifo.js';
import { ignoreErrors } from '../../../core/util/ignore-errors.js';
import { toBackendError } from '../client/redis.errors.js';
import type { RedisConnections } from '../connections/redis.connections.js';
import type { ServerInfo } from '../protocol/server-info.js';
import { readClocks, ServerPeriod } from './server-period.js';
import { type Replacement, ServerWatcher } from './server-watcher.js';

/**
 * The pause for a new server that may have lost all locks. It equals the default lease. Shorter leases end within it,
 * and the holders of longer ones have this long to restore them.
 */
const LONG_PAUSE_MS = 10_000;
/**
 * The pause for a new server that has nearly all locks (see `ServerInfo.inheritsWrites`). Holders try to reconnect
 * every 400 ms.
 */
export const SHORT_PAUSE_MS = 1_000;

/**
 * How often each held lock is visited, to see whether it needs a renewal, a check or a ping. A holder's own retries can
 * be further apart than the pause.
 */
const VISIT_INTERVAL_MS = 250;
const LOCKS_PER_TURN = 250;
/**
 * The masters are pinged when a lock's last contact is this old, which keeps that contact younger than the short pause.
 * A lock that is released sooner causes no ping.
 */
const PING_AFTER_MS = 200;

/** Why the leases are suspect. All locks share one error, because creating thousands would stall the process. */
const REPLACED = new Error('Redis has restarted or failed over.');

/** A held lock, as the recovery sees it. */
export interface TrackedLock extends FifoEntry<TrackedLock> {
  /** `false` once the lease has ended or was revoked. */
  readonly isActive: boolean;
  /** Whether the last contact is older than `ms`. */
  needsPing(ms: number): boolean;
  /** Asks the server whether it still has a lock that is rarely renewed. A ping does not show that it was deleted. */
  checkIfDue(): void;
  /** Makes the holder renew the lock, unless the current server has confirmed it. */
  renewIfUnconfirmed(cause: Error): void;
}

export interface RecoveryOptions {
  readonly connections: RedisConnections;
  /** Returns a key that the Redis user may access. */
  readonly routingKey: () => string;
  /** A connection has reached a master. No grant on that connection is used before this call. */
  readonly onMaster: (info: ServerInfo) => void;
  /** A master has been replaced. The pause has already begun. */
  readonly onReplaced?: () => void;
  readonly onWarning: OnWarning;
}

/**
 * Pauses the grants and drives the restores of one server, Sentinel or cluster. A lock that was released or revoked, or
 * that has disappeared from the same server, is never restored.
 */
export class RestartRecovery {
  readonly servers: ServerWatcher;
  readonly #options: RecoveryOptions;
  /** A linked list, because nearly all locks leave it before their first visit, and a map would hash each of them. */
  readonly #locks = new Fifo<TrackedLock>();
  #period = new ServerPeriod();
  #replacedAt = -Infinity;
  #pausedUntil: number | undefined;
  #visitTimer: NodeJS.Timeout | undefined;
  #hasExplainedPause = false;
  #isVisiting = false;
  #isPinging = false;
  #isClosed = false;

  constructor(options: RecoveryOptions) {
    this.#options = options;
    const onReplaced = (replacement: Replacement): void => this.#onReplaced(replacement);
    this.servers = new ServerWatcher({ onMaster: options.onMaster, onReplaced }, options.routingKey);
  }

  get period(): ServerPeriod {
    return this.#period;
  }

  /**
   * Whether an acquire request may be sent at once. If not, await {@link admitRequest} first. Discarding the grant
   * later would not be enough, because it raises the floor, and so prevents the holder's restore.
   */
  get allowsRequest(): boolean {
    return this.#pausedUntil === undefined && !this.servers.mayReachSuccessor;
  }

  /**
   * Whether a grant that arrives now may be used. If not, await {@link identify} and ask {@link findPause}. The driver
   * resends requests after a reconnect, so a grant can come from a server that this process does not know yet.
   */
  get allowsGrant(): boolean {
    const isPaused = this.#pausedUntil !== undefined && systemClock.mono() < this.#pausedUntil;
    return !isPaused && this.servers.isIdentified;
  }

  /**
   * Resolves when an acquire request may be sent.
   *
   * @throws LockBackendError during the pause, or if Redis is unavailable
   */
  async admitRequest(key: string): Promise<void> {
    if (this.servers.mayReachSuccessor) await this.#limit(key, this.#connectAndIdentify());

    const pause = this.findPause(key);
    if (pause) throw pause;
  }

  /**
   * Finds out which servers have sent the replies so far.
   *
   * @throws LockBackendError
   */
  async identify(key: string): Promise<void> {
    if (!this.servers.isIdentified) await this.#limit(key, this.servers.identify());
  }

  /** Returns the error for a request during the pause, or `undefined` if there is no pause. */
  findPause(key: string): LockBackendError | undefined {
    const remainingMs = Math.ceil((this.#pausedUntil ?? -Infinity) - systemClock.mono());

    if (remainingMs <= 0) {
      this.#pausedUntil = undefined;
      this.#hasExplainedPause = false;
      return undefined;
    }

    const message =
      'Redis has restarted or failed over, and may have lost locks that are still held. ' +
      `This process requests no new lock for another ${String(remainingMs)} ms, so that their holders can restore them.`;
    this.#explainPause(message);
    const error = new LockBackendError(message, { key, backend: 'redis', outcome: 'not-applied', transient: true });
    return markAsPause(error, remainingMs);
  }

  track(lock: TrackedLock): void {
    if (this.#isClosed) return;
    this.#locks.push(lock);
    this.#visitTimer ??= runInRootContext(() => setInterval(() => void this.#visitLocks(), VISIT_INTERVAL_MS).unref());
  }

  untrack(lock: TrackedLock): void {
    if (this.#locks.has(lock)) this.#locks.remove(lock);
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#visitTimer);
    this.servers.close();
  }

  /** Warns once for each pause that delays a request. */
  #explainPause(message: string): void {
    if (this.#hasExplainedPause) return;
    this.#hasExplainedPause = true;
    // An error of the user's function must not fail a call that can wait.
    ignoreErrors(() => this.#options.onWarning('redis-restarted', message, { records: false }));
  }

  async #connectAndIdentify(): Promise<void> {
    // A request would reopen the connections.
    if (!this.#isClosed) await this.#options.connections.clientFor('grants').ready();
    await this.servers.identify();
    if (this.#isClosed) throw new Error('Connection is closed.');
  }

  /** Applies the timeout and the errors of a script to a step that precedes or follows it. */
  async #limit(key: string, step: Promise<void>): Promise<void> {
    const { connections } = this.#options;
    const timeoutMs = Math.round(TIMEOUT_SHARES.redisReply * connections.timeoutMs);
    const onTimeout = (): Promise<never> => Promise.reject(new Error(`No reply within ${String(timeoutMs)} ms`));

    try {
      await withTimeout(step, timeoutMs, { onTimeout });
    } catch (error) {
      // The script before this step may have been applied.
      throw toBackendError(error, key, connections.connectionError, true);
    }
  }

  #onReplaced(replacement: Replacement): void {
    const pauseMs = getPauseLengthMs(replacement);

    this.#replacedAt = systemClock.mono();
    this.#period = this.#period.end(pauseMs, this.#replacedAt - replacement.next.grantingForMs);
    if (pauseMs > 0) this.#pausedUntil = Math.max(this.#pausedUntil ?? 0, this.#replacedAt + pauseMs);
    void this.#visitLocks();
    this.#options.onReplaced?.();
  }

  /** In a cluster, each lock needs a command of its own, so thousands of them are not visited in one turn of the event loop. */
  async #visitLocks(): Promise<void> {
    if (this.#isVisiting) return;
    this.#isVisiting = true;
    const locks = [...this.#locks];

    try {
      for (let start = 0; start < locks.length && !this.#isClosed; start += LOCKS_PER_TURN) {
        this.#visit(locks.slice(start, start + LOCKS_PER_TURN));
        if (start + LOCKS_PER_TURN < locks.length) await setImmediate();
      }
    } finally {
      this.#isVisiting = false;
    }

    if (this.#locks.size === 0) {
      clearInterval(this.#visitTimer);
      this.#visitTimer = undefined;
    }
  }

  #visit(locks: readonly TrackedLock[]): void {
    const isRecovering = systemClock.mono() - this.#replacedAt < LONG_PAUSE_MS;
    const isConnected = !this.servers.mayReachSuccessor;
    let needsPing = false;

    for (const lock of locks) {
      if (!lock.isActive) {
        this.untrack(lock);
        continue;
      }

      if (isRecovering) lock.renewIfUnconfirmed(REPLACED);
      if (isConnected) lock.checkIfDue();
      needsPing ||= lock.needsPing(PING_AFTER_MS);
    }

    if (needsPing && !this.#isPinging) void this.#ping();
  }

  async #ping(): Promise<void> {
    const period = this.#period;
    const sentAt = readClocks();

    this.#isPinging = true;
    const masters = await this.servers.pingMasters();
    if (masters) period.lastPing = { sentAt, hasFoundReplicas: masters.some(({ hasReplicas }) => hasReplicas) };
    this.#isPinging = false;
  }
}

/** A planned Sentinel failover needs no pause, because `FailoverGate` has held the scripts back during the switch. */
function getPauseLengthMs({ next, isPlanned }: Replacement): number {
  if (!next.inheritsWrites) return LONG_PAUSE_MS;
  return isPlanned ? 0 : SHORT_PAUSE_MS;
}
