/** A lease, as the workload and the history see it. Times are on the monotonic clock that all processes share, in ms. */
export interface HeldLease {
  readonly token: bigint;
  /** The owner under which the backend stores the hold. */
  readonly owner: string;
  /** Whether the lease came from the backend, rather than from a local handover. */
  readonly isFirstTurn: boolean;
  /** How many callers may hold the key concurrently. Default: one. */
  readonly permits?: number | undefined;
  /** The last deadline that the backend confirmed. */
  deadline(): number;
  /** The latest time at which the library must report the lease as lost. */
  safeUntil(): number;
  onLost(listener: (reason: string) => void): void;
  /** Whether `assertHeld()` passes now. */
  isHeld(): boolean;
  /** @returns whether the lease was still held */
  release(): Promise<boolean>;
}
