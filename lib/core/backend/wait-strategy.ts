import type { LockBackend } from '../contract/backend.js';
import type { KeyQueueRequest } from './key-queue-request.js';

/** The polling interval when the backend cannot notify waiters of a release. */
export const POLL_MS = 100;

/** How a process waits for a busy key. Polling is the default, and each capability of a backend replaces a part of it. */
export interface WaitStrategy {
  /** Whether a line may request the key again while its release is still in flight. */
  readonly overlapsRelease: boolean;
  /** The longest pause after a busy reply, before jitter. */
  pollMs(leaseMs: number): number;
  /** Whether the next attempt follows the busy reply to this request without a pause. */
  skipsDelay(request: KeyQueueRequest): boolean;
  /** When the retry period begins, for a request that has just failed. */
  failingSince(sentAt: number, now: number): number;
  /** Whether the backend keeps a queue entry between the attempts of an owner. Core must cancel an entry that it no longer needs. */
  keepsQueueEntry(leaseMs: number): boolean;
}

const POLLING: WaitStrategy = {
  overlapsRelease: false,
  pollMs: () => POLL_MS,
  skipsDelay: () => false,
  failingSince: (sentAt) => sentAt,
  keepsQueueEntry: () => false,
};

/** `freed`: a notification ends the pause. It can be lost with its connection, so waiters still poll as often as holders renew. */
const NOTIFIED: Partial<WaitStrategy> = { pollMs: (leaseMs) => leaseMs / 3 };

/** `waits`: `acquire` blocks in the backend's own queue. */
const BLOCKING: Partial<WaitStrategy> = {
  overlapsRelease: true,
  // The reply is busy only because the request was told not to wait. The remaining callers must join the queue now.
  skipsDelay: (request) => request.cancellation.aborted || !request.mayWait,
  // The request may have been in the queue for a long time before it failed.
  failingSince: (_sentAt, now) => now,
};

export function createWaitStrategy(backend: LockBackend): WaitStrategy {
  const reserving = { keepsPlace: (leaseMs: number) => backend.keepsPlaces?.(leaseMs) === true };
  return {
    ...POLLING,
    ...(backend.freed && NOTIFIED),
    ...(backend.keepsPlaces && reserving),
    ...(backend.waits && BLOCKING),
  };
}
