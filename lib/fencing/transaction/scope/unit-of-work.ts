/*
 * A transaction takes all its keys before BEGIN, and its effects follow COMMIT.
 *
 * A unit of work is one attempt of a fenced transaction, as the application sees it: its callback, the parts that have
 * joined it, and the callbacks of `afterCommit()`. A part is a locked method or an operation such as TypeORM's `save()`.
 * COMMIT and ROLLBACK wait for the parts, whose remaining queries would otherwise run on the pool.
 *
 * Timers keep their unit, so a settled one refers to no connection, error or earlier unit.
 */

import { markCallUntraceable } from '../../../core/call/unawaited-join.js';
import { LockUsageError } from '../../../core/contract/errors.js';
import type { LockerContext } from '../../../core/lease/context.js';
import { getInheritedScopes, getLeaseScope, type LeaseScope } from '../../../core/lease/current-lease.js';
import type { InternalLease } from '../../../core/lease/internal-lease.js';
import { getRepresented, type LeaseSet } from '../../../core/lease/lease-set.js';
import type { Lease } from '../../../core/lease/lease.js';
import { enclosingLoads } from '../../../core/recipes/refresh/enclosing-loads.js';
import { ContextSlot } from '../../../core/util/context-slot.js';
import { getCaller, runAsCaller } from '../../../core/util/current-caller.js';
import { PendingWork } from '../../../core/util/pending-work.js';
import { withTimeout } from '../../../core/util/watchdog.js';
import { getTimeoutMs } from '../transaction-leases.js';
import { CommitCallbacks, isUndone, type SavepointState } from './commit-callbacks.js';

/** The database and the settings of a transaction. An inner method joins only one that is like its own. */
export interface TransactionTarget {
  readonly client: unknown;
  readonly table?: string | undefined;
  readonly joinRepositories?: boolean | undefined;
}

interface Part {
  readonly unit: UnitOfWork;
  /** Set for a locked method. */
  readonly call: { readonly method: string; readonly leases: LeaseScope | undefined } | undefined;
  isRunning: boolean;
}

const units = new ContextSlot<UnitOfWork | undefined>();
/** The parts that enclose the current async context, innermost last. */
const parts = new ContextSlot<readonly Part[]>();

export class UnitOfWork {
  /** While it is `draining`, the callback has ended and parts still run. An unknown outcome counts as `rolled back`. */
  state: 'open' | 'draining' | 'ending' | 'committed' | 'rolled back' = 'open';
  /** The leases that were held at BEGIN. */
  readonly leases = getLeaseScope();
  /** The leases whose fences the transaction has locked, until it is settled. That of a claim has no internal members. */
  fenced: readonly (Lease & Partial<InternalLease>)[];
  readonly context: LockerContext | undefined;
  readonly callbacks: CommitCallbacks;
  readonly pending = new PendingWork();
  readonly outerLoads = enclosingLoads.getStore();
  hasWritten = false;
  hasJoinedMethod = false;
  /** Lists the savepoints around the calling code, if the client shows them. */
  listSavepoints: (() => readonly SavepointState[]) | undefined;
  onRolledBack: (() => void) | undefined;
  readonly #method: string | undefined;
  readonly #timeoutMs: number;
  /** Differs in an event handler that nobody waits for. */
  readonly #inherited = getInheritedScopes();
  #caller: object | undefined;
  readonly #onSettled: (() => void)[] = [];
  #failures: { readonly error: unknown; readonly savepoints: readonly SavepointState[] }[] = [];

  /** Without arguments, the unit only pretends to be a transaction. Without `target`, no method joins it. */
  constructor(
    lease?: Lease | LeaseSet,
    readonly target?: TransactionTarget,
  ) {
    this.fenced = lease ? ('leases' in lease ? lease.leases : getRepresented(lease)) : [];
    this.#method = this.fenced[0]?.settings?.method;
    this.#timeoutMs = lease ? getTimeoutMs(lease) : 0;
    this.context = this.fenced[0]?.context;
    this.callbacks = new CommitCallbacks(this.context);
  }

  /** Returns the innermost unit around the calling code, even if it has ended. There is none in `detached()`. */
  static current(): UnitOfWork | undefined {
    const unit = units.getStore();
    return unit?.sharesCaller ? unit : undefined;
  }

  /** Runs the callback of a transaction that is not fenced. */
  static exit<T>(work: () => T): T {
    return units.run(undefined, work);
  }

  /** Runs a transaction that needs only one attempt, and that has committed if `run` resolves. */
  async complete<T>(run: () => Promise<T>): Promise<T> {
    let hasCommitted = false;
    try {
      const result = await run();
      hasCommitted = true;
      return result;
    } finally {
      await this.settle(hasCommitted);
    }
  }

  get isSettled(): boolean {
    return this.state === 'committed' || this.state === 'rolled back';
  }

  /** Whether the transaction has rolled back, or is certain to. */
  get hasFailed(): boolean {
    return this.state === 'rolled back' || this.#failures.some(({ savepoints }) => savepoints.length === 0);
  }

  get acceptsParts(): boolean {
    return this.state === 'open' || this.state === 'draining';
  }

  /** Whether the calling code is the owner or one of its event handlers, and is not in `detached()`. */
  get sharesCaller(): boolean {
    return this.#caller === getCaller();
  }

  /** Whether the calling code is the callback or one of its tasks, and not an event handler that nobody waits for. */
  get isOwner(): boolean {
    return this.sharesCaller && this.#inherited === getInheritedScopes();
  }

  /** The innermost locked method around the calling code that has begun or joined the transaction, and its leases. */
  get call(): { readonly method: string | undefined; readonly leases: LeaseScope | undefined } {
    const part = parts.getStore()?.findLast(({ unit, call }) => unit === this && call);
    return part?.call ?? { method: this.#method, leases: this.leases };
  }

  /**
   * The rule for queries on the application's own client: those of the owner join the transaction until the callback has
   * ended, and those of a part until that has ended.
   *
   * @throws LockUsageError like {@link assertInTime}
   */
  acceptsQueries(): boolean {
    if (!this.isOwner) return false;
    if (this.state === 'open') return true;
    this.assertInTime();
    return this.#isInPart();
  }

  /** @throws LockUsageError in a part that the transaction has stopped waiting for */
  assertInTime(): void {
    if (!this.acceptsParts && this.isOwner && this.#isInPart()) throw this.#createTimeoutError();
  }

  /** Runs the transaction's callback, and waits for the parts. Resolves only if the transaction may commit. */
  run<T>(work: () => Promise<T>): Promise<T> {
    return runAsCaller(async (caller) => {
      this.#caller = caller;
      try {
        const result = await units.run(this, work);
        if (!this.pending.isIdle) await this.#drain();
        this.assertIntact();
        return result;
      } catch (cause) {
        this.fail(createFailedError(this.#method ?? 'The callback', cause));
        if (this.state === 'open' && !this.pending.isIdle) {
          // The holder does wait for the other branches of its `Promise.all()`, although no stack trace shows that.
          markCallUntraceable();
          await this.#drain();
        }
        throw cause;
      } finally {
        this.state = 'ending';
      }
    });
  }

  /**
   * Runs a part of the transaction.
   *
   * @param kind The failure of a `method` or a nested `transaction` fails the unit, unless a savepoint undoes the part.
   * That of an `operation` does so only if the callback has returned without it.
   */
  async join<T>(kind: 'method' | 'transaction' | 'operation', name: string, work: () => T): Promise<Awaited<T>> {
    // The transaction may have failed, or stopped waiting, while a method was queued.
    if (kind !== 'operation') this.assertIntact();
    this.#assertAcceptsParts();
    const call = kind === 'method' ? { method: name, leases: getLeaseScope() } : undefined;
    if (call) this.hasJoinedMethod = true;
    const part: Part = { unit: this, call, isRunning: true };
    const enclosing = parts.getStore()?.filter(({ isRunning }) => isRunning) ?? [];
    const atStart = this.listSavepoints?.() ?? [];
    this.pending.start();
    try {
      const result = await parts.run([...enclosing, part], work);
      // Its earlier writes are undone, and its later ones would commit.
      if (call && isUndone(atStart))
        throw new LockUsageError(
          `A nested transaction rolled back while ${name} was still running. Await that call first.`,
        );
      // If the part succeeded, its caller would continue after the rollback, and store the rest of its work.
      this.#assertAcceptsParts();
      if (this.state === 'draining' && !this.#isInPart()) this.assertIntact();
      return result;
    } catch (cause) {
      const isAwaited = this.state === 'open' || this.#isInPart();
      const savepoints = this.listSavepoints?.().filter((savepoint) => atStart.includes(savepoint));
      if (kind !== 'operation' || !isAwaited) this.fail(createFailedError(name, cause), savepoints);
      throw cause;
    } finally {
      part.isRunning = false;
      this.pending.end();
    }
  }

  /** Prevents the commit even if the application catches `error`, unless one of the savepoints rolls back. */
  fail<E>(error: E, savepoints: readonly SavepointState[] = []): E {
    if (!this.isSettled) this.#failures.push({ error, savepoints });
    return error;
  }

  /** @throws the reason why the transaction must not commit */
  assertIntact(): void {
    if (this.#failures.length === 0) return;
    const [failure] = (this.#failures = this.#failures.filter(({ savepoints }) => !isUndone(savepoints)));
    if (failure) throw failure.error;
  }

  /** Records the outcome. Call it in the context of the transaction's caller, and await the callbacks that it starts. */
  settle(hasCommitted: boolean): Promise<void> | undefined {
    this.state = hasCommitted ? 'committed' : 'rolled back';
    if (!hasCommitted) this.onRolledBack?.();
    this.onRolledBack = undefined;
    this.fenced = [];
    this.#failures = [];
    for (const resolve of this.#onSettled.splice(0)) resolve();
    return this.callbacks.settle(hasCommitted);
  }

  async waitUntilSettled(): Promise<void> {
    if (!this.isSettled) await new Promise<void>((resolve) => this.#onSettled.push(resolve));
  }

  #assertAcceptsParts(): void {
    if (!this.acceptsParts) throw this.#createTimeoutError();
  }

  #isInPart(): boolean {
    return parts.getStore()?.some(({ unit, isRunning }) => unit === this && isRunning) === true;
  }

  async #drain(): Promise<void> {
    this.state = 'draining';
    const deadline = performance.now() + this.#timeoutMs;
    for (let ms = this.#timeoutMs; ms > 0 && !this.pending.isIdle; ms = deadline - performance.now())
      await withTimeout(this.pending.waitUntilIdle(), ms, { keepAlive: true });
    if (!this.pending.isIdle) this.fail(this.#createTimeoutError());
    this.state = 'ending';
  }

  #createTimeoutError(): LockUsageError {
    return new LockUsageError(
      `A joined call or a save() was still running ${this.#timeoutMs} ms (the lease length) after ${this.#method ?? 'the callback'} ` +
        'had ended, so the transaction was rolled back. Await that call, or start it in afterCommit() or detached().',
    );
  }
}

function createFailedError(name: string, cause: unknown): LockUsageError {
  return new LockUsageError(
    `${name} failed inside a fenced transaction, which therefore rolls back even if the error is caught. Await it and let its ` +
      'error propagate, or return a value instead of throwing for an expected outcome.',
    { cause },
  );
}
