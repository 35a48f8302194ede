import type { AcquireRequest } from '../../../core/contract/backend.js';
import type { Connection } from '../client/connection.js';

/** The waits of one acquire request. They end early when the request's signal aborts or {@link cancel} is called. */
export class CancellableWait {
  #isCancelled = false;
  #isQueued = false;
  #interrupt: (() => void) | undefined;

  constructor(private readonly request: Pick<AcquireRequest, 'mayWait' | 'signal' | 'onQueued'>) {}

  get isCancelled(): boolean {
    return this.#isCancelled || this.request.signal.aborted;
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#interrupt?.();
  }

  /**
   * @returns the path of the first of these znodes to be deleted, or `undefined` if the request may not wait or was
   * cancelled
   */
  async waitForDeletion(connection: Connection, paths: readonly string[]): Promise<string | undefined> {
    if (!this.request.mayWait || this.isCancelled) return undefined;
    if (!this.#isQueued) this.request.onQueued?.();
    this.#isQueued = true;
    const unsubscribers: (() => void)[] = [];

    try {
      return await this.unlessCancelled<string>((resolve, reject) => {
        for (const path of paths) {
          const unsubscribe = connection.watchDeletion(path, (error) => {
            if (error) reject(error);
            else resolve(path);
          });
          unsubscribers.push(unsubscribe);
        }
      });
    } finally {
      for (const unsubscribe of unsubscribers) unsubscribe();
    }
  }

  /** Like `new Promise(executor)`, but resolves with `undefined` when the wait is cancelled. */
  async unlessCancelled<T>(
    executor: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
  ): Promise<T | undefined> {
    if (this.isCancelled) return undefined;
    const { signal } = this.request;
    let onCancel: (() => void) | undefined;
    try {
      return await new Promise<T | undefined>((resolve, reject) => {
        this.#interrupt = onCancel = () => resolve(undefined);
        signal.addEventListener('abort', onCancel);
        executor(resolve, reject);
      });
    } finally {
      if (onCancel) signal.removeEventListener('abort', onCancel);
      this.#interrupt = undefined;
    }
  }
}
