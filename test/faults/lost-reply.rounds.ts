import type { Lease, Locker } from '../../lib/core/index.js';
import { askUntil } from '../support/timing/ask-until.js';
import type { TcpProxy } from '../support/proxy/tcp-proxy.js';
import type { LossyStore, Operation } from './lossy.store.js';

/** What comes with less than half its lease left is given back, and the next grant is another. */
export const IN_TIME = 2 / 5;

export interface Tally {
  drops: number;
  /** Grants that were repeated with the same token. */
  repeated: number;
}

/** One key, contended for through a proxy that loses a reply, and by somebody else beside it. */
export class LossyRound {
  constructor(
    private readonly store: LossyStore,
    private readonly proxy: TcpProxy,
    private readonly locker: Locker,
    private readonly other: Locker,
    private readonly key: string,
    private readonly tally: Tally,
  ) {}

  /** What is lost, whoever asks gets, once, and so does who comes next. */
  async play(operation: Operation): Promise<void> {
    // Where a new key takes several requests, the next one is the one that grants.
    await this.other.using(this.key, () => Promise.resolve());
    const last = await this[operation]();
    const next = await this.other.acquire(this.key, { lease: 10_000, wait: 5_000 });
    expect(next.token).toBeGreaterThan(last);
    expect(await next.release()).toEqual({ released: true });
  }

  private async acquire(): Promise<bigint> {
    const granted = this.#loses('acquire', async () => (await this.#holder()) > 0n);
    const since = performance.now();
    const lease = await this.#acquire();
    const isInTime = performance.now() - since < this.store.leaseMs * IN_TIME;
    const first = await granted;
    if (isInTime) expect(lease.token).toBe(first);
    else expect(lease.token).toBeGreaterThanOrEqual(first);
    if (lease.token === first) this.tally.repeated++;
    return await this.#giveBack(lease);
  }

  private async renew(): Promise<bigint> {
    const lease = await this.#acquire();
    await this.#loses('renew', () => Promise.resolve(true));
    const end = performance.now() + lease.remainingMs;
    const isRenewed = (): boolean => performance.now() + lease.remainingMs > end + 1;
    await askUntil('it is renewed again, or lost', async () => lease.signal.aborted || isRenewed());
    return await this.#giveBack(lease);
  }

  private async release(): Promise<bigint> {
    const lease = await this.#acquire();
    const isReleased = async (): Promise<boolean> => (await this.#holder()) !== lease.token;
    const lost = this.#loses('release', isReleased);
    const ask = (): Promise<Lease> => this.other.acquire(this.key, { lease: 10_000, wait: 5_000 });
    // In SQL, the first statement of a release does nothing if somebody waits already.
    const next = this.store.queues ? ask() : askUntil('it is released', isReleased).then(ask);
    const released = lease.release();
    await lost;
    const held = await next;
    expect(await released).toEqual({ released: true });
    expect(held.token).toBeGreaterThan(lease.token);
    expect(await this.#holder()).toBe(held.token);
    expect(await held.release()).toEqual({ released: true });
    return held.token;
  }

  private async enqueue(): Promise<bigint> {
    const held = await this.other.acquire(this.key, { lease: 10_000 });
    const lost = this.#loses('enqueue', () => this.store.isAwaited(this.key));
    const waiting = this.#acquire();
    await lost;
    expect(await held.release()).toEqual({ released: true });
    const lease = await waiting;
    expect(lease.token).toBeGreaterThan(held.token);
    return await this.#giveBack(lease);
  }

  private async cancel(): Promise<bigint> {
    const caller = new AbortController();
    if (!this.store.queues) return await this.#cancelGrant(caller);
    const held = await this.other.acquire(this.key, { lease: 10_000 });
    const waiting = this.#acquire(caller.signal);
    await askUntil('it waits', () => this.store.isAwaited(this.key));
    const lost = this.#loses('cancel', async () => !(await this.store.isAwaited(this.key)));
    caller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await lost;
    expect(await held.release()).toEqual({ released: true });
    return held.token;
  }

  /** Without a queue there is nothing to leave but what is granted to a caller who has gone. */
  async #cancelGrant(caller: AbortController): Promise<bigint> {
    // Where the last connection was cut, another is there and knows the statements: it could learn nothing through a hole.
    await this.locker.using(this.key, () => Promise.resolve());
    const late = this.proxy.blackhole('toClient');
    const asked = this.#acquire(caller.signal);
    await askUntil('it is granted', async () => (await this.#holder()) > 0n);
    const token = await this.#holder();
    caller.abort();
    await expect(asked).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    const lost = this.#loses('cancel', async () => (await this.#holder()) === 0n);
    late.remove();
    await lost;
    return token;
  }

  #acquire(signal?: AbortSignal): Promise<Lease> {
    return this.locker.acquire(this.key, { lease: this.store.leaseMs, wait: 5_000, ...(signal && { signal }) });
  }

  #holder(): Promise<bigint> {
    return this.store.holder(this.key);
  }

  /** Held once, and by nobody else. */
  async #giveBack(lease: Lease): Promise<bigint> {
    lease.assertHeld();
    expect(await this.#holder()).toBe(lease.token);
    expect(await this.other.tryAcquire(this.key)).toBeUndefined();
    expect(await lease.release()).toEqual({ released: true });
    return lease.token;
  }

  /**
   * Loses the next reply to this operation, and lets nothing more arrive until the server is seen to have done its part.
   *
   * @returns settles with the token of who holds the key then
   */
  async #loses(operation: Operation, isDone: () => Promise<boolean>): Promise<bigint> {
    const { matches, isReply } = this.store.replyTo(operation, this.key);
    await this.proxy.dropNextReply(matches, { isReply });
    const repetition = this.proxy.blackhole('toServer');
    this.tally.drops++;
    try {
      await askUntil(`the server has done its part: ${operation}`, isDone);
      return await this.#holder();
    } finally {
      repetition.remove();
    }
  }
}
