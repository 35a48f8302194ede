import type { LockerContext } from './context.js';
import type { Settings } from '../contract/options.js';
import { WaiterList } from './waiter-list.js';

interface RunningCall {
  rejectReentrantWaiters(error: unknown): void;
}

/** Calls that joined the same lease: they take turns below it, in order. Readers do not. */
export class ReentrantCalls {
  readonly #room: WaiterList<void>;
  /** Those who have just been called, and have no lease yet. */
  #called = 0;
  readonly #atWork = new Set<RunningCall>();
  #whenIdle: (() => void)[] = [];

  constructor(
    context: LockerContext,
    storeKey: string,
    private readonly allowsConcurrency: boolean,
  ) {
    this.#room = new WaiterList(context, storeKey, () => undefined);
  }

  get isIdle(): boolean {
    return !this.#isAtWork && this.#room.size === 0;
  }

  get #isAtWork(): boolean {
    return this.#called + this.#atWork.size > 0;
  }

  async enter(key: string, settings: Settings): Promise<void> {
    if (settings.waitMs === 0 && !this.allowsConcurrency && !this.isIdle)
      throw this.#room.createBusyError(settings, 0, { busy: true });
    const turn = this.#room.enqueue(key, settings);
    this.#advance();
    await turn.promise;
  }

  /** One that was called works below `lease` now. */
  markRunning(lease: RunningCall): void {
    this.#called--;
    this.#atWork.add(lease);
  }

  /** The lease around them is lost: who still waits for a turn gets none. */
  rejectWaiters(error: unknown): void {
    this.#room.rejectAll(error);
    for (const lease of this.#atWork) lease.rejectReentrantWaiters(error);
  }

  /** @param lease without it: one that was called, and did not begin */
  leave(lease?: RunningCall): void {
    if (lease) this.#atWork.delete(lease);
    else this.#called--;
    this.#advance();
  }

  /** Settles when nobody is at work and nobody waits. */
  waitUntilIdle(): Promise<void> {
    if (this.isIdle) return Promise.resolve();
    return new Promise((resolve) => this.#whenIdle.push(resolve));
  }

  #advance(): void {
    while (this.allowsConcurrency || !this.#isAtWork) {
      const next = this.#room.dequeue();
      if (!next) break;
      this.#called++;
      next.resolve();
    }
    if (this.isIdle) for (const resolve of this.#whenIdle.splice(0)) resolve();
  }
}
