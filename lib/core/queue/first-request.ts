import { type Admission, PRIORITY } from '../backend/admission.js';
import { AdmissionWait, recordDelayedAdmission, wasDelayedByAdmission } from './admission-wait.js';
import type { Caller } from '../lease/caller.js';
import type { LockerContext } from '../lease/context.js';
import type { WaiterList } from './waiter-list.js';

/**
 * Takes the first request of an acquire loop through admission, which limits the requests in flight (see
 * `admission.ts`). A "slot" is the right to have one request in flight. The loop keeps its slot, also for retries,
 * until the backend first replies. If it has to wait for the slot, its waiters get the deadlines of
 * `admission-wait.ts`.
 */
export class FirstRequest<Granted> {
  #hasSlot = false;
  #waitController: AbortController | undefined;

  constructor(
    private readonly context: LockerContext,
    private readonly admission: Admission,
    private readonly storeKey: string,
    private readonly waiters: WaiterList<Granted>,
  ) {}

  /** Takes a slot for the first waiter's call, if one is free now. */
  tryAdmit(call: Caller): boolean {
    if (!this.admission.tryEnter()) return false;
    this.#hasSlot = true;
    if (wasDelayedByAdmission(call)) this.#beginPhase('admitted');
    else this.#restoreDeadlines();
    return true;
  }

  /**
   * @returns `false` after {@link cancelWait}
   * @throws LockBackendError during an outage
   */
  async waitForAdmission(call: Caller): Promise<boolean> {
    this.#waitController = new AbortController();
    const { signal } = this.#waitController;
    const wait = this.#beginPhase('waiting');
    const priority = getPriority(call);

    try {
      await this.admission.waitToEnter({ priority, signal, createOverdueError: (cause) => wait.createError(cause) });
    } catch (error) {
      if (signal.aborted) return false;
      throw error;
    }

    this.#hasSlot = true;
    const now = this.context.clock.mono();
    for (const waiter of this.waiters.toArray()) recordDelayedAdmission(waiter.call, now);
    this.#beginPhase('admitted');
    return true;
  }

  cancelWait(): void {
    // Without a reason, Node creates an error with a stack trace, and thousands of waits can end at once.
    this.#waitController?.abort('The waiters have left.');
  }

  /** Does nothing after the first call of an `end` method. */
  endWithReply(): void {
    if (this.#hasSlot) this.admission.leaveAfterReply();
    this.#end();
  }

  /** @param error why the loop has failed, unless its waiters have left */
  endWithoutReply(error?: unknown): void {
    if (this.#hasSlot) this.admission.leaveWithoutReply(error);
    this.#end();
  }

  #end(): void {
    this.#hasSlot = false;
    this.#restoreDeadlines();
  }

  #beginPhase(phase: 'waiting' | 'admitted'): AdmissionWait {
    const wait = new AdmissionWait(this.context, this.storeKey, phase);
    this.waiters.setAdmissionWait(wait);
    return wait;
  }

  #restoreDeadlines(): void {
    if (this.waiters.requests.admissionWait) this.waiters.setAdmissionWait(undefined);
  }
}

/**
 * Jobs and leaders go first, because the ticks that pass while a job waits are merged into one run. Callers that hold
 * other keys come next. Otherwise a burst of nested calls would hold and renew all its outer keys before any call ends.
 */
function getPriority(call: Caller): number {
  const { role } = call.settings;
  if (role === 'job' || role === 'leader') return PRIORITY.jobOrLeader;
  return Math.min(call.getHeldKeys().length, PRIORITY.maxHolder);
}
