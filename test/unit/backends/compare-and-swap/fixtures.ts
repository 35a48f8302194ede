import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
} from '../../../../lib/core/contract/backend.js';

export const KEY = 'k';
export const LOCK_ID = `lock:${KEY}`;
export const LEASE_MS = 10_000;
export const DAY_MS = 24 * 60 * 60_000;

/** Makes time pass only through `advance`, in every test of the calling spec. */
export function useVirtualTime(): void {
  beforeEach(() => jest.useFakeTimers({ now: 1.8e12, doNotFake: ['queueMicrotask', 'nextTick'] }));
  afterEach(() => {
    jest.useRealTimers();
    jest.restoreAllMocks();
  });
}

export const advance = (ms: number): Promise<void> => jest.advanceTimersByTimeAsync(ms);

export const delay = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Advances virtual time until the promise has settled. */
export async function settle<T>(promise: Promise<T>, limitMs = 600_000): Promise<T> {
  const state = { isSettled: false };
  void Promise.allSettled([promise]).then(() => (state.isSettled = true));
  const until = performance.now() + limitMs;
  await advance(0);
  while (!state.isSettled) {
    if (performance.now() >= until) throw new Error(`The promise did not settle within ${limitMs} ms of virtual time.`);
    await advance(5);
  }
  return promise;
}

export function acquire(backend: LockBackend, overrides: Partial<AcquireRequest> = {}): Promise<Hold | Busy> {
  const { signal } = new AbortController();
  const defaults = { key: KEY, owner: randomUUID(), leaseMs: LEASE_MS, turns: 1, mayWait: false, signal };
  return backend.acquire({ ...defaults, mode: 'exclusive', ...overrides });
}

export async function expectGrant(backend: LockBackend, overrides?: Partial<AcquireRequest>): Promise<Hold> {
  const result = await acquire(backend, overrides);
  if (isBusy(result)) throw new Error('Expected a grant, but the key is busy.');
  return result;
}
