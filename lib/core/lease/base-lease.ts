import type { LockMode } from '../contract/backend.js';
import type { LockerContext } from './context.js';
import { runsBelow } from './current-lease.js';
import { LockUsageError, type LostReason } from '../contract/errors.js';
import type { LeaseState, ReleaseResult } from './lease.js';
import type { LiveLease } from './live-lease.js';
import type { Settings } from '../contract/options.js';
import { Siblings } from './siblings.js';

/** What leases of a turn and leases joined below them have in common: an end, once, after everybody below has ended. */
export abstract class BaseLease implements LiveLease {
  abstract readonly storeKey: string;
  abstract readonly token: bigint;
  abstract readonly mode: LockMode;
  abstract readonly isForMany: boolean;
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
  #siblings: Siblings | undefined;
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
  abstract findLoss(): LostReason | undefined;
  abstract verify(): Promise<void> | undefined;
  /** The actual end; called once. */
  protected abstract end(): Promise<ReleaseResult>;

  get isLive(): boolean {
    return !this.ended && this.state !== 'lost';
  }

  get isJoinable(): boolean {
    return !this.#isEnding && this.isLive;
  }

  get isShared(): boolean {
    return this.#siblings?.isIdle === false;
  }

  isBelow(_lease: LiveLease): boolean {
    return false;
  }

  get siblings(): Siblings {
    return (this.#siblings ??= new Siblings(this.context, this.storeKey, this.isForMany));
  }

  dismissSiblings(error: unknown): void {
    this.#siblings?.dismiss(error);
  }

  release(): Promise<ReleaseResult> {
    if (this.isShared && !this.#release && runsBelow(this)) {
      const message =
        'The work that has joined this lease would wait for its own end. Release it outside of that work.';
      return Promise.reject(new LockUsageError(message, { key: this.storeKey, backend: this.backend }));
    }
    return (this.#release ??= this.#siblings ? this.#endAfterSiblings(this.#siblings) : this.#verifyAndEnd());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch((error: unknown) => this.report(error));
  }

  async returnUnused(): Promise<void> {
    this.isUnused = true;
    await this[Symbol.asyncDispose]();
  }

  toJSON(): { key: string; storeKey: string; backend: string; token: string; state: LeaseState } {
    const { key, storeKey, backend, token, state } = this;
    return { key, storeKey, backend, token: String(token), state };
  }

  report(error: unknown): void {
    this.context.telemetry.trouble(this.settings.label, error);
  }

  get backend(): string {
    return this.context.backend.name;
  }

  async #endAfterSiblings(siblings: Siblings): Promise<ReleaseResult> {
    // Others may join between the end of the last one and this line.
    while (!siblings.isIdle) await siblings.idle();
    return await this.#verifyAndEnd();
  }

  #verifyAndEnd(): Promise<ReleaseResult> {
    this.#isEnding = true;
    // No work has run in an unused lease, so it is released immediately even if it has expired.
    const verifying = this.isUnused ? undefined : this.verify();
    return verifying ? verifying.then(() => this.end()) : this.end();
  }

  protected usageError(): LockUsageError {
    const where = { key: this.storeKey, backend: this.backend };
    return new LockUsageError('This lease was released already. Do the work before the release.', where);
  }
}
