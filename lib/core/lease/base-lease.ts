import type { LockMode } from '../contract/backend.js';
import type { LockerContext } from './context.js';
import { isInsideReentrantCall } from './current-lease.js';
import { LockUsageError, type LostReason } from '../contract/errors.js';
import type { LeaseState, ReleaseResult } from './lease.js';
import type { InternalLease } from './internal-lease.js';
import type { Settings } from '../contract/options.js';
import { ReentrantCalls } from './reentrant-calls.js';

/** What leases of a turn and leases joined below them have in common: an end, once, after everybody below has ended. */
export abstract class BaseLease implements InternalLease {
  abstract readonly storeKey: string;
  abstract readonly token: bigint;
  abstract readonly mode: LockMode;
  abstract readonly isReadLock: boolean;
  abstract readonly state: LeaseState;
  abstract readonly signal: AbortSignal;
  abstract readonly remainingMs: number;
  abstract readonly lengthMs: number;
  abstract readonly isStale: boolean;
  abstract readonly isSafe: boolean;
  abstract readonly lostReason: LostReason | undefined;
  protected ended = false;
  protected isUnused = false;
  #isEnding = false;
  #siblings: ReentrantCalls | undefined;
  #release: Promise<ReleaseResult> | undefined;

  // Private to the language, not only to the compiler: who logs a lease must not log a store's configuration.
  readonly #context: LockerContext;

  constructor(
    context: LockerContext,
    readonly key: string,
    readonly settings: Settings,
  ) {
    this.#context = context;
  }

  get context(): LockerContext {
    return this.#context;
  }

  abstract assertHeld(): void;
  abstract detectLoss(): LostReason | undefined;
  abstract verify(): Promise<void> | undefined;
  /** The actual end; called once. */
  protected abstract end(): Promise<ReleaseResult>;

  get isLive(): boolean {
    return !this.ended && this.state !== 'lost';
  }

  get isJoinable(): boolean {
    return !this.#isEnding && this.isLive;
  }

  get hasReentrantCalls(): boolean {
    return this.#siblings?.isIdle === false;
  }

  isNestedIn(_lease: InternalLease): boolean {
    return false;
  }

  get reentrantCalls(): ReentrantCalls {
    return (this.#siblings ??= new ReentrantCalls(this.context, this.storeKey, this.isReadLock));
  }

  rejectReentrantWaiters(error: unknown): void {
    this.#siblings?.rejectWaiters(error);
  }

  release(): Promise<ReleaseResult> {
    if (this.hasReentrantCalls && !this.#release && isInsideReentrantCall(this)) {
      const message =
        'The work that has joined this lease would wait for its own end. Release it outside of that work.';
      return Promise.reject(new LockUsageError(message, { key: this.storeKey, backend: this.backend }));
    }
    return (this.#release ??= this.#siblings ? this.#endAfterSiblings(this.#siblings) : this.#verifyAndEnd());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch((error: unknown) => this.reportError(error));
  }

  async releaseUnused(): Promise<void> {
    this.isUnused = true;
    await this[Symbol.asyncDispose]();
  }

  toJSON(): { key: string; storeKey: string; backend: string; token: string; state: LeaseState } {
    const { key, storeKey, backend, token, state } = this;
    return { key, storeKey, backend, token: String(token), state };
  }

  reportError(error: unknown): void {
    this.context.telemetry.backgroundError(this.settings.label, error);
  }

  get backend(): string {
    return this.context.backend.name;
  }

  async #endAfterSiblings(siblings: ReentrantCalls): Promise<ReleaseResult> {
    // Others may join between the end of the last one and this line.
    while (!siblings.isIdle) await siblings.waitUntilIdle();
    return await this.#verifyAndEnd();
  }

  #verifyAndEnd(): Promise<ReleaseResult> {
    this.#isEnding = true;
    // No work has run in an unused lease, so it is released immediately even if it has expired.
    const verifying = this.isUnused ? undefined : this.verify();
    return verifying ? verifying.then(() => this.end()) : this.end();
  }

  protected createReleasedError(): LockUsageError {
    const where = { key: this.storeKey, backend: this.backend };
    return new LockUsageError('This lease was released already. Do the work before the release.', where);
  }
}
