/* The settings of the failover comparison. The traffic is the same for every library. */
import type { Timing } from '../library.js';

/** The number of failovers with each procedure. */
export const ROUNDS = 5;
export const PROCESSES = 3;
export const KEYS = 50;
/** The average for each process. */
export const CALLS_PER_SECOND = 5;
/** The longest holds include a renewal by nestjs-locked, which would reveal a lost lease. */
export const MAX_HOLD_MS = 4_000;
/** How often a holder asks its library whether it still holds the lock. */
export const CHECK_MS = 20;
/** How long the traffic runs before the failover, and after every process has got a lock from the new master. */
export const MARGIN_MS = 3_000;

/**
 * The lease is the default of nestjs-locked. The other libraries extend it ten times as often as nestjs-locked does,
 * because a failed extension is their only sign of a lost lock.
 */
export const TIMING: Timing = { leaseMs: 10_000, renewalMs: 333, retryMs: 100 };
