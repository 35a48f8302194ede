/*
 * Lease timing, all in ms. `sent` is the monotonic time just before an acquire or renew request was sent. Counting from
 * there means that a slow reply can only shorten the lease from the holder's point of view, never lengthen it.
 */

/** The shortest allowed lease, in ms. */
export const MIN_LEASE_MS = 150;
/** The longest allowed lease, in ms: 24 h. */
export const MAX_LEASE_MS = 24 * 60 * 60 * 1000;

/** The default timeout of one backend call, in ms. The `operationTimeout` option replaces it. */
export const OPERATION_TIMEOUT_MS = 2_000;

/** The allowance for clock drift between the holder and the backend during one lease, in ms. */
export function driftMs(leaseMs: number): number {
  return Math.max(5, leaseMs / 100);
}

/**
 * The holder's deadline for a lease requested at `sent`, in monotonic ms. It is earlier than the expiry in the backend.
 */
export function deadlineOf(sent: number, leaseMs: number): number {
  return sent + leaseMs - driftMs(leaseMs);
}

/**
 * How long before the deadline the holder is told that the lease is lost, so that it can stop before the next holder
 * starts.
 */
export function marginMs(leaseMs: number): number {
  return Math.min(Math.max(50, leaseMs / 10), leaseMs / 5);
}

/** The interval between renewals, with ±10% jitter so that processes that started together do not renew together. */
export function renewEveryMs(leaseMs: number, random: () => number = Math.random): number {
  return (leaseMs / 3) * (0.9 + 0.2 * random());
}

/**
 * The time after which an unanswered renewal is sent again. It leaves room for two more attempts between the first
 * failure and the deadline. It does not follow `operationTimeout`, because a later reply still extends the lease.
 */
export function renewTimeoutMs(leaseMs: number): number {
  return Math.min(leaseMs / 6, OPERATION_TIMEOUT_MS);
}
