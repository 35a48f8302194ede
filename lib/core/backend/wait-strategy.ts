import type { LockBackend } from '../contract/backend.js';
import type { KeyQueueRequest } from './key-queue-request.js';

/** The polling interval when the backend cannot notify waiters of a release. */
export const POLL_MS = 100;

/**
 * How a process waits for a busy key. Polling is the default, and each capability of a backend overrides part of that
 * default.
 */
export interface WaitStrategy {
  /** Whether a local queue may request the key again while its release is still in flight. */
  readonly overlapsRelease: boolean;
  /** The longest delay after a busy reply, before jitter. */
  pollMs(leaseMs: number): number;
  /** Whether to retry immediately after a busy reply to this request. */
  skipsDelay(request: KeyQueueRequest): boolean;
  /** Returns the start of the retry period for a request that has just failed. */
  failingSince(sentAt: number, now: number): number;
  /**
   * Whether the backend keeps a queue entry between the attempts of an owner. Core must cancel an entry that it no
   * longer needs.
   */
  keepsQueueEntry(leaseMs: number): boolean;
}

const POLLING: WaitStrategy = {
  overlapsRelease: false,
  pollMs: () => POLL_MS,
  skipsDelay: () => false,
  failingSince: (sentAt) => sentAt,
  keepsQueueEntry: () => false,
};

/**
 * For backends with `freed`: a wake-up notification ends the delay. Notifications are lost when a connection drops, so
 * waiters still poll once per renewal interval.
 */
const NOTIFIED: Partial<WaitStrategy> = { pollMs: (leaseMs) => leaseMs / 3 };

/** For backends with `waits`: `acquire` blocks in the backend's own queue. */
const BLOCKING: Partial<WaitStrategy> = {
  overlapsRelease: true,
  // The reply is busy only because the request was cancelled or not allowed to wait. The remaining waiters must join
  // the backend's queue now.
  skipsDelay: (request) => request.cancellation.aborted || !request.mayWait,
  // The request may have been in the queue for a long time before it failed.
  failingSince: (_sentAt, now) => now,
};

export function createWaitStrategy(backend: LockBackend): WaitStrategy {
  const reserving: Partial<WaitStrategy> = { keepsQueueEntry: (leaseMs) => backend.keepsPlaces?.(leaseMs) === true };
  return {
    ...POLLING,
    ...(backend.freed && NOTIFIED),
    ...(backend.keepsPlaces && reserving),
    ...(backend.waits && BLOCKING),
  };
}
