/*
 * The deadlines and errors of callers whose first request has to wait, because the process already has too many
 * requests in flight (see `admission.ts`). Until the backend replies, their key may be free, so they are never reported
 * as busy.
 *
 * - A caller waits for admission until its `wait` ends, but for at least one operation timeout.
 * - Once admitted, it gets one operation timeout for the reply, even after its `wait`. Under a lasting overload, every
 *   caller is admitted just before its deadline, so none would be served otherwise.
 *
 * These deadlines also apply to `tryAcquire()` and `wait: 0`, and a caller keeps its `signal`. Time in which this process
 * is blocked does not count towards an operation timeout.
 */

import { LockBackendError } from '../contract/errors.js';
import type { Caller, WaitingCall } from '../lease/caller.js';
import type { LockerContext } from '../lease/context.js';

/** When a call was last admitted after a wait, in monotonic ms. This also covers the call's further keys. */
const admissionTimes = new WeakMap<Caller, number>();

export function recordDelayedAdmission(call: Caller, now: number): void {
  admissionTimes.set(call, now);
}

/** Whether admission has delayed the call, perhaps for an earlier key. */
export function wasDelayedByAdmission(call: Caller): boolean {
  return admissionTimes.has(call);
}

interface TimedWaiter extends WaitingCall {
  readonly triesOnce: boolean;
  readonly hardDeadline: number;
}

/** One phase of a delayed first request: `waiting` for admission, or `admitted` and waiting for the reply. */
export class AdmissionWait {
  readonly #blockedAtStartMs: number;

  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
    private readonly phase: 'waiting' | 'admitted',
  ) {
    this.#blockedAtStartMs = context.client.requestClock.watch(context.clock.mono());
  }

  /** The monotonic time at which the waiter is rejected. */
  getHardDeadline({ call, since, triesOnce, hardDeadline }: TimedWaiter): number {
    const { client, clock } = this.context;
    const timeoutMs = client.timeoutMs + client.requestClock.getBlockedMs(clock.mono()) - this.#blockedAtStartMs;
    if (this.phase === 'admitted') return Math.max(hardDeadline, (admissionTimes.get(call) ?? since) + timeoutMs);
    // A single attempt has no deadline of its own, because its request times out.
    return Math.max(triesOnce ? call.deadline : hardDeadline, since + timeoutMs);
  }

  /** @param cause the failure of another request, if that ends the wait */
  createError(cause?: LockBackendError): LockBackendError {
    const context = { key: this.storeKey, backend: this.context.backend.name, transient: true };

    if (cause) {
      const message = `The request for the lock was not sent, because earlier requests have failed. ${cause.message}`;
      return new LockBackendError(message, { ...context, cause, outcome: 'not-applied' });
    }

    const message =
      'The lock backend did not get to this call in time, because it is unreachable or this process requests more keys than it can serve. The key may be free. Check the backend, lock fewer keys at once, or increase `wait`.';
    return new LockBackendError(message, { ...context, outcome: this.phase === 'waiting' ? 'not-applied' : 'unknown' });
  }
}
