/*
 * With the `batch` option, the call that gets the lock also runs the items of other calls of its method that wait for
 * the same key. These interfaces let `lib/nest/batch` take those calls out of the core's local queue.
 */

/** A waiting call's place in the local queue of its key. Only the holder of that key may use it. */
export interface QueuePlace {
  /** Takes the call out of the queue, so that it is neither granted nor refused. Returns `false` if its wait has ended. */
  suspend(): boolean;
  /** Returns a suspended call to the head of the queue, with the rest of its `wait`. */
  resume(): void;
  /** Ends a suspended call without a lease, a refusal or a result. */
  serve(): void;
}

/** A call of a method with `batch`. Its callback also works for other calls, and so runs in no caller's async context. */
export interface BatchMember {
  /**
   * Each transaction under the call's lease adds a function, which tells after a failure whether the rollback is
   * certain.
   */
  readonly rollbackChecks: (() => boolean | Promise<boolean>)[];
  /** Called each time that the call enters a local queue. */
  onQueued(place: QueuePlace): void;
}

/**
 * Whether a wait has ended because another call has run its items. The waiter is then rejected with its own
 * `BatchMember`, as a signal. A waiter can only be granted or rejected, and a third outcome would add a check to every
 * plain lock.
 */
export function isServedSignal(cause: unknown, member: BatchMember | undefined): boolean {
  return member !== undefined && cause === member;
}
