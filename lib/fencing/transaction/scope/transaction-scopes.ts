// Keeps the transactions around the calling code in the async context, for `currentTransaction()` and for the checks
// against nesting. Each transaction remembers its `caller`: an identity that all code which it starts shares, except in
// `detached()`.

import { toRolledBackError } from '../../../core/call/call-outcome.js';
import { adviseOnKeys } from '../../../core/call/transaction-advice.js';
import { isInsideReentrantCall } from '../../../core/lease/joinable-lease.js';
import { getLeaseScope, type LeaseScope, listLeases, listScopes } from '../../../core/lease/lease-scope.js';
import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { getCaller, runAsCaller } from '../../../core/async-context/current-caller.js';
import { runAsOwnWork } from '../../../core/async-context/hand-off.js';
import type { Lease } from '../../../core/lease/lease.js';
import type { LeaseSet } from '../../../core/lease/lease-set.js';
import { isObject } from '../../../core/util/is-object.js';
import { toLeaseArray } from '../transaction-leases.js';
import { UnitOfWork } from './unit-of-work.js';

const WHO_JOINS =
  'Put @Locked above any @Transactional. Replace an inner fencedTransaction() or plainTransaction() with ' +
  'currentTransaction(). Only a @Locked method that the owner of a fenced transaction calls can join it. Start other work in ' +
  'afterCommit().';

/** The code that started a transaction. */
export interface TransactionOrigin {
  /** The leases that it held. */
  readonly leases: LeaseScope | undefined;
  readonly caller: object;
}

/**
 * A transaction in the current async context, linked to the transactions that enclose it. Tasks that its callback did
 * not await keep the scope, so an ended scope must keep neither its own transaction nor earlier ones alive.
 */
export class TransactionScope<Client, Tx> implements TransactionOrigin {
  readonly leases = getLeaseScope();
  /** Whether the callback has ended, and whether it threw. */
  hasEnded = false;
  hasFailed = false;
  #tx: { deref(): Tx | undefined };

  constructor(
    /** The application's database client, on which the transaction was started. */
    readonly client: Client,
    tx: Tx,
    readonly caller: object,
    public outer: TransactionScope<Client, Tx> | undefined,
    /** The transactions that were open at its start, including those of other callers, which `outer` skips. */
    public enclosing: readonly TransactionScope<Client, Tx>[],
    /** Set if the transaction is fenced. */
    readonly unit: UnitOfWork | undefined,
  ) {
    this.#tx = { deref: () => tx };
  }

  /** `undefined` once the transaction has ended and nothing else refers to it. */
  get tx(): Tx | undefined {
    return this.#tx.deref();
  }

  end(): void {
    const { tx } = this;
    this.hasEnded = true;
    if (isObject(tx) || typeof tx === 'function') this.#tx = new WeakRef(tx);
    this.enclosing = this.enclosing.filter(({ hasEnded }) => !hasEnded);
  }
}

/**
 * Shortens the list at `head`. Of the ended transactions, it keeps only the innermost one on each client, because that
 * client may still report it as open.
 */
function dropEnded<Client, Tx>(head: TransactionScope<Client, Tx>): void {
  const endedOn = new Set<Client>();

  for (let scope: typeof head | undefined = head; scope; scope = scope.outer) {
    if (scope.hasEnded) endedOn.add(scope.client);
    while (scope.outer?.hasEnded && endedOn.has(scope.outer.client)) scope.outer = scope.outer.outer;
  }
}

/**
 * Whether the transaction belongs to another caller: the current async context is inside `detached()`, or is an event
 * handler that nobody waits for. A handler must hold leases of its own, because under the publisher's it would wait for
 * the publisher's fence.
 */
export function isInherited({ leases, caller }: TransactionOrigin): boolean {
  if (caller !== getCaller()) return true;
  if (!leases || !getLeaseScope()) return false;
  // Code that has reentered one of the transaction's leases, or still holds them itself, is its own code.
  if (listLeases(leases).some(isInsideReentrantCall)) return false;
  for (let held = getLeaseScope(); held; held = held.outer) if (held === leases) return false;
  // What remains is a handler, if it has inherited those leases.
  return listScopes().includes(leases);
}

/** Whether a new transaction under `lease` would be nested in this open one, or would wait for one of its fences. */
export function encloses(scope: TransactionScope<unknown, unknown>, lease?: Lease | LeaseSet): boolean {
  const isFenced = ({ storeKey, token }: Lease): boolean =>
    scope.unit?.fenced.leases.some((other) => other.storeKey === storeKey && other.token === token) === true;
  return !isInherited(scope) || (lease !== undefined && toLeaseArray(lease).some(isFenced));
}

type Predicate<Client, Tx> = (scope: TransactionScope<Client, Tx>) => boolean;

/** Tracks the transactions of each async context. */
export class TransactionScopes<Client, Tx> {
  readonly #storage = new ContextSlot<TransactionScope<Client, Tx>>();

  /** Runs `work` with `tx` as the current transaction of its async context. */
  run<T>(client: Client, tx: Tx, work: () => Promise<T>, unit?: UnitOfWork): Promise<T> {
    // Tasks that outlive an event handler's own transaction must not find the publisher's.
    const outer = this.find((candidate) => !isInherited(candidate));
    if (outer) dropEnded(outer);
    const enclosing = this.listOpen();
    return runAsCaller(async (caller) => {
      const scope = new TransactionScope(client, tx, caller, outer, enclosing, unit);

      try {
        return await this.#storage.run(scope, runAsOwnWork, unit ? () => unit.run(work) : work);
      } catch (error) {
        scope.hasFailed = true;
        throw toRolledBackError(error);
      } finally {
        scope.end();
      }
    });
  }

  /** Implements `insideTransaction()`. No method joins it, and no query is checked. */
  pretend<T>(client: Client, tx: Tx, work: () => Promise<T>): Promise<T> {
    // Under fake locks, the method's own unit decides about the callbacks.
    if (UnitOfWork.current()?.acceptsParts) return this.run(client, tx, work);
    const unit = new UnitOfWork();
    return unit.settleAfter(() => this.run(client, tx, () => unit.run(work)));
  }

  /** Returns the innermost matching scope, even if it has ended. */
  find(predicate: Predicate<Client, Tx>): TransactionScope<Client, Tx> | undefined {
    for (let scope = this.#storage.getStore(); scope; scope = scope.outer) if (predicate(scope)) return scope;
    return undefined;
  }

  /** Returns all open transactions around the current async context, whichever caller they belong to. */
  listOpen(): TransactionScope<Client, Tx>[] {
    const scope = this.#storage.getStore();
    return scope ? [scope, ...scope.enclosing].filter(({ hasEnded }) => !hasEnded) : [];
  }

  findOpen(predicate: Predicate<Client, Tx> = () => true): TransactionScope<Client, Tx> | undefined {
    return this.find((scope) => !scope.hasEnded && predicate(scope));
  }
}

/** The transactions that fake locks pretend to run, by the name of their data source. */
export const fakeScopes = new TransactionScopes<string, undefined>();

/** Returns how to fix a call of `currentTransaction()` that found none: `advice`, unless the locks are fake. */
export function adviseOnMissingTransaction(advice: string): string {
  return fakeScopes.findOpen()
    ? 'Fake locks start no transaction. In the test, wrap the call in insideTransaction() to supply one.'
    : advice;
}

/** Returns the message for a transaction that would begin inside another. Call it under the lock of the inner one. */
export function describeOpenTransaction(owner: 'client' | 'DataSource'): string {
  return (
    `A transaction is already open on this ${owner}. The lock would be released before the outer transaction commits, so the ` +
    `next holder would not see its writes. ${adviseOnKeys(getLeaseScope()?.outer)} ${WHO_JOINS}`
  );
}
