/* The settings of the comparison. They are the same for every library. */
import type { RedisOptions } from 'ioredis';
import type { Timing } from './library.js';

export const KEY = 'counter';
export const PROCESSES = 3;
export const INJECTIONS = 5;

export const LEASE_MS = 1_000;
/** nestjs-locked renews after a third of the lease, so the other libraries are configured to do the same. */
export const RENEWAL_MS = Math.round(LEASE_MS / 3);
/** The delay between attempts to acquire. It is the shortest default of these libraries, that of redis-semaphore. */
export const RETRY_MS = 10;
export const TIMING: Timing = { leaseMs: LEASE_MS, renewalMs: RENEWAL_MS, retryMs: RETRY_MS };
/** Without a command timeout, an extension that gets no reply would hang, and its library could not report that. */
export const CONNECTION = { commandTimeout: LEASE_MS / 4 } as const satisfies RedisOptions;

/** The time between reading the counter and writing it. */
export const UPDATE_MS = 20;
/** How long the holder that a fault hits keeps updating the counter. Every other holder updates it once. */
export const LONG_HOLD_MS = 2.5 * LEASE_MS;
/** How long a holder is paused or partitioned. Its key expires in that time. */
export const OUTAGE_MS = 1.3 * LEASE_MS;
