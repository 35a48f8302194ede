import type { LockMode } from '../contract/backend.js';
import type { LostReason } from '../contract/errors.js';
import type { LeaseState, ReleaseResult } from './lease.js';
import { BaseLease } from './base-lease.js';
import type { InternalLease } from './internal-lease.js';
import type { Settings } from '../contract/options.js';

/** Takes part in `outer`: same token, and one at a time, except for readers. */
export async function joinLease(outer: InternalLease, key: string, settings: Settings): Promise<InternalLease> {
  const { reentrantCalls: siblings } = outer;
  await siblings.enter(key, settings);
  const verifying = outer.verify();
  if (verifying) await verifying;
  if (!outer.isLive) {
    siblings.leave();
    outer.assertHeld();
  }
  const joined = new ReentrantLease(outer, key, settings);
  siblings.markRunning(joined);
  return joined;
}

/** A part in an outer lease of the same async context. */
class ReentrantLease extends BaseLease {
  /** The outer work has already started, and a reentrant call cannot get a newer lease. */
  readonly isStale = false;
  readonly #outer: InternalLease;
  /** Why it was lost when it ended: what happens to the outer lease later does not reach it. */
  #loss: LostReason | undefined;

  constructor(outer: InternalLease, key: string, settings: Settings) {
    super(outer.context, key, settings);
    this.#outer = outer;
  }

  override isNestedIn(lease: InternalLease): boolean {
    return this.#outer === lease || this.#outer.isNestedIn(lease);
  }

  get storeKey(): string {
    return this.#outer.storeKey;
  }

  get mode(): LockMode {
    return this.#outer.mode;
  }

  get isReadLock(): boolean {
    return this.#outer.isReadLock;
  }

  get token(): bigint {
    return this.#outer.token;
  }

  get state(): LeaseState {
    if (!this.ended) return this.#outer.state;
    return this.#loss ? 'lost' : 'released';
  }

  /** The outer lease's own: it tells of that one's loss, also when this part has been released. */
  get signal(): AbortSignal {
    return this.#outer.signal;
  }

  get remainingMs(): number {
    return this.ended ? 0 : this.#outer.remainingMs;
  }

  get lengthMs(): number {
    return this.#outer.lengthMs;
  }

  get isSafe(): boolean {
    return !this.ended && this.#outer.isSafe;
  }

  get lostReason(): LostReason | undefined {
    return this.ended ? this.#loss : this.#outer.lostReason;
  }

  assertHeld(): void {
    if (this.state === 'released') throw this.createReleasedError();
    this.#outer.assertHeld();
  }

  detectLoss(): LostReason | undefined {
    return this.ended ? this.#loss : this.#outer.detectLoss();
  }

  verify(): Promise<void> | undefined {
    return this.ended ? undefined : this.#outer.verify();
  }

  protected end(): Promise<ReleaseResult> {
    const reason = (this.#loss = this.detectLoss());
    this.ended = true;
    this.#outer.reentrantCalls.leave(this);
    return Promise.resolve(reason === undefined ? { released: true } : { released: false, reason });
  }
}
