/*
 * Decides what happens to a nested call: a call of a method with `transaction` from code that belongs to another
 * transaction, the outer one. That code may be a task that nobody awaits, so the outer transaction may be ending or may
 * have rolled back. `NestedCall` collects the facts, and acts on the decision.
 *
 * Usually, the outer method awaits the call. The call then joins the outer transaction, begins its own on another database
 * client, or is refused. All other cases come from calls that nobody awaits.
 *
 * The "outer callback" is the body of the outer method. Its transaction stays open after it until its "parts" have ended: the
 * joined methods, nested transactions and ORM operations that are still running (see `parts.ts`).
 *
 * A call that does not join is decided twice: at its start, and again when it has acquired its own lock, because the outer
 * transaction may have moved on. Only the first decision can make it join, and only the second can refuse it.
 */

/**
 * Whether the call suits the outer transaction.
 *
 * - `joinable`: it uses the same client, and nothing keeps it from joining.
 * - `obstacle`: it uses the same client, but cannot join, for example because the transaction has not fenced its key.
 * - `other client`: it uses another database client.
 */
export type Fit = 'joinable' | 'obstacle' | 'other client';

/**
 * How far the outer transaction has got.
 *
 * - `running`: its callback or one of its parts is still running, and it can commit.
 * - `failing`: they are still running, but it is certain to roll back.
 * - `undoing joined methods`: it is rolling back, and a method had joined it.
 * - `closed`: it is committing, has settled, or is rolling back although no method had joined it.
 */
export type OuterPhase = 'running' | 'failing' | 'undoing joined methods' | 'closed';

/**
 * Whether and when the calling task has outlived the outer callback, while the transaction stays open only for
 * operations such as TypeORM's `save()`. For example:
 *
 * 1. The callback starts a `save()` and a timer, awaits neither, and returns.
 * 2. The transaction waits for the `save()`.
 * 3. The timer calls the method: `before the call`.
 *
 * If the call comes first, and the callback returns while the call is being prepared or waits for its lock, that is
 * `during the call`.
 */
export type Outlived = 'no' | 'before the call' | 'during the call';

export interface CallFacts {
  readonly fit: Fit;
  readonly phase: OuterPhase;
  readonly outlived: Outlived;
}

/**
 * - `join`: the call shares the fate of the outer transaction. If that has failed, the call throws its error without running.
 * - `begin`: it gets its own transaction.
 * - `begin later`: it gets its own transaction once the outer one is settled.
 * - `refuse`: it throws, because its own transaction would be nested in the outer one.
 */
export type CallDecision = 'join' | 'begin' | 'begin later' | 'refuse';

/** What {@link getOuterPhase} reads of a unit of work. */
export interface OuterTransaction {
  /** Whether its callback, or a part that it waits for, is still running. */
  readonly acceptsParts: boolean;
  /** Whether it is certain to roll back, or has done so. The age of the failure makes no difference here. */
  readonly failure: 'none' | 'recent' | 'old';
  readonly parts: { readonly hasJoinedMethod: boolean };
  readonly isSettled: boolean;
}

export function getOuterPhase(outer: OuterTransaction): OuterPhase {
  const hasFailed = outer.failure !== 'none';
  if (outer.acceptsParts) return hasFailed ? 'failing' : 'running';
  const isRollingBack = hasFailed && !outer.isSettled;
  return isRollingBack && outer.parts.hasJoinedMethod ? 'undoing joined methods' : 'closed';
}

export function decideCall({ fit, phase, outlived }: CallFacts): CallDecision {
  // See the example at `Outlived`. Without the pending `save()`, the timer would have found the transaction closed, and begun
  // its own. The result must not depend on how long the `save()` takes.
  if (outlived === 'before the call') return 'begin later';
  if (fit === 'other client') return 'begin';
  const isJoinable = fit === 'joinable';

  switch (phase) {
    case 'running':
      if (isJoinable) return 'join';
      // A running callback may be awaiting the call, so waiting for its transaction could deadlock. A callback that has
      // returned is not, so the call can safely wait until the transaction has settled.
      return outlived === 'during the call' ? 'begin later' : 'refuse';
    case 'failing':
      return isJoinable ? 'join' : 'refuse';
    case 'undoing joined methods':
      // The call may be the credit after a joined method's debit, which is being undone. Joining makes it fail too.
      return isJoinable ? 'join' : 'begin';
    case 'closed':
      // A later call, as from a timer that lives on, is independent work.
      return 'begin';
  }
}
