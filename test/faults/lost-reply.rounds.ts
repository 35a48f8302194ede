import type { Lease, Locker } from '../../lib/core/index.js';
import { pollUntil } from '../support/timing/poll-until.js';
import type { TcpProxy } from '../support/proxy/tcp-proxy.js';
import type { LossyBackend, Operation } from './lost-reply.backends.js';

/**
 * The fraction of the lease within which a retry must return the same grant. A grant that arrives with less than half
 * of its lease left is released, and the next grant has a new token.
 */
export const TIMELY_RETRY_FRACTION = 2 / 5;

export interface RoundCounts {
  drops: number;
  /** The number of retried requests that received the same token. */
  repeated: number;
}

/**
 * One round on one key. `locker` connects through a proxy that drops a reply, and `other` competes with it over a
 * direct connection.
 */
export class LostReplyRound {
  constructor(
    private readonly backend: LossyBackend,
    private readonly proxy: TcpProxy,
    private readonly locker: Locker,
    private readonly other: Locker,
    private readonly key: string,
    private readonly counts: RoundCounts,
  ) {}

  /**
   * Drops one reply to `operation`. Checks that the key is granted only once, and that the next caller can acquire it.
   */
  async run(operation: Operation): Promise<void> {
    // Some backends need several requests for a new key. Use the key once, so that the next request is the one that
    // grants it.
    await this.other.using(this.key, () => Promise.resolve());
    const lastToken = await this[operation]();
    const next = await this.other.acquire(this.key, { lease: 10_000, wait: 5_000 });
    expect(next.token).toBeGreaterThan(lastToken);
    expect(await next.release()).toEqual({ released: true });
  }

  private async acquire(): Promise<bigint> {
    const granted = this.#dropReply('acquire', async () => (await this.#readHolderToken()) > 0n);
    const startedAt = performance.now();
    const lease = await this.#acquire();
    const isInTime = performance.now() - startedAt < this.backend.leaseMs * TIMELY_RETRY_FRACTION;
    const first = await granted;
    if (isInTime) expect(lease.token).toBe(first);
    else expect(lease.token).toBeGreaterThanOrEqual(first);
    if (lease.token === first) this.counts.repeated++;
    return await this.#verifyAndRelease(lease);
  }

  private async renew(): Promise<bigint> {
    const lease = await this.#acquire();
    await this.#dropReply('renew', () => Promise.resolve(true));
    const end = performance.now() + lease.remainingMs;
    const isRenewed = (): boolean => performance.now() + lease.remainingMs > end + 1;
    await pollUntil('the lease is renewed again or lost', async () => lease.signal.aborted || isRenewed());
    return await this.#verifyAndRelease(lease);
  }

  private async release(): Promise<bigint> {
    const lease = await this.#acquire();
    const isReleased = async (): Promise<boolean> => (await this.#readHolderToken()) !== lease.token;
    const dropped = this.#dropReply('release', isReleased);
    const acquireNext = (): Promise<Lease> => this.other.acquire(this.key, { lease: 10_000, wait: 5_000 });
    // On SQL backends, the first statement of a release has no effect if there is already a waiter.
    const next = this.backend.hasQueue
      ? acquireNext()
      : pollUntil('the lock is released', isReleased).then(acquireNext);
    const released = lease.release();
    await dropped;
    const held = await next;
    expect(await released).toEqual({ released: true });
    expect(held.token).toBeGreaterThan(lease.token);
    expect(await this.#readHolderToken()).toBe(held.token);
    expect(await held.release()).toEqual({ released: true });
    return held.token;
  }

  private async enqueue(): Promise<bigint> {
    const held = await this.other.acquire(this.key, { lease: 10_000 });
    const dropped = this.#dropReply('enqueue', () => this.backend.hasWaiter(this.key));
    const waiting = this.#acquire();
    await dropped;
    expect(await held.release()).toEqual({ released: true });
    const lease = await waiting;
    expect(lease.token).toBeGreaterThan(held.token);
    return await this.#verifyAndRelease(lease);
  }

  private async cancel(): Promise<bigint> {
    const caller = new AbortController();
    if (!this.backend.hasQueue) return await this.#cancelGrant(caller);
    const held = await this.other.acquire(this.key, { lease: 10_000 });
    const waiting = this.#acquire(caller.signal);
    await pollUntil('the caller is waiting', () => this.backend.hasWaiter(this.key));
    const dropped = this.#dropReply('cancel', async () => !(await this.backend.hasWaiter(this.key)));
    caller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await dropped;
    expect(await held.release()).toEqual({ released: true });
    return held.token;
  }

  /** Without a queue entry, the only thing to cancel is a grant that arrives after the caller has aborted. */
  async #cancelGrant(caller: AbortController): Promise<bigint> {
    // An earlier round may have cut the connection. Reconnect and prepare the statements now, before replies are
    // blocked.
    await this.locker.using(this.key, () => Promise.resolve());
    const blockedReplies = this.proxy.blackhole('toClient');
    const acquiring = this.#acquire(caller.signal);
    await pollUntil('the lock is granted', async () => (await this.#readHolderToken()) > 0n);
    const token = await this.#readHolderToken();
    caller.abort();
    await expect(acquiring).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    const dropped = this.#dropReply('cancel', async () => (await this.#readHolderToken()) === 0n);
    blockedReplies.remove();
    await dropped;
    return token;
  }

  #acquire(signal?: AbortSignal): Promise<Lease> {
    return this.locker.acquire(this.key, { lease: this.backend.leaseMs, wait: 5_000, ...(signal && { signal }) });
  }

  #readHolderToken(): Promise<bigint> {
    return this.backend.readHolderToken(this.key);
  }

  /** Checks that `lease` is the only hold on the key, then releases it and returns its token. */
  async #verifyAndRelease(lease: Lease): Promise<bigint> {
    lease.assertHeld();
    expect(await this.#readHolderToken()).toBe(lease.token);
    expect(await this.other.tryAcquire(this.key)).toBeUndefined();
    expect(await lease.release()).toEqual({ released: true });
    return lease.token;
  }

  /**
   * Drops the next reply to `operation`, and blocks retries until `isDone` shows that the server has applied the
   * request.
   *
   * @returns The token of the key's holder at that moment.
   */
  async #dropReply(operation: Operation, isDone: () => Promise<boolean>): Promise<bigint> {
    const { matches, isReply } = this.backend.matchReply(operation, this.key);
    await this.proxy.dropNextReply(matches, { isReply });
    const blockedRetries = this.proxy.blackhole('toServer');
    this.counts.drops++;
    try {
      await pollUntil(`the server has applied the ${operation} request`, isDone);
      return await this.#readHolderToken();
    } finally {
      blockedRetries.remove();
    }
  }
}
