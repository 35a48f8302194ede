import type { AcquireRequest } from '../../../core/contract/backend.js';
import type { Connection } from '../client/connection.js';

/** How long a request waits: until nobody wants its answer any more. */
export class CancellableWait {
  #isEnded = false;
  #isQueued = false;
  #interrupt: (() => void) | undefined;

  constructor(private readonly request: Pick<AcquireRequest, 'mayWait' | 'signal' | 'onQueued'>) {}

  get isCancelled(): boolean {
    return this.#isEnded || this.request.signal.aborted;
  }

  cancel(): void {
    this.#isEnded = true;
    this.#interrupt?.();
  }

  /** @returns the first of these nodes that has gone; nothing when nobody waits any more */
  async waitForDeletion(connection: Connection, paths: readonly string[]): Promise<string | undefined> {
    if (!this.request.mayWait || this.isCancelled) return undefined;
    if (!this.#isQueued) this.request.onQueued?.();
    this.#isQueued = true;
    const stops: (() => void)[] = [];
    try {
      return await this.unlessCancelled<string>((resolve, reject) => {
        for (const path of paths) {
          const stop = connection.watchDeletion(path, (trouble) => {
            if (trouble) reject(trouble);
            else resolve(path);
          });
          stops.push(stop);
        }
      });
    } finally {
      for (const stop of stops) stop();
    }
  }

  /** Settles with nothing when nobody waits any more. */
  async unlessCancelled<T>(
    begin: (resolve: (value: T) => void, reject: (why: unknown) => void) => void,
  ): Promise<T | undefined> {
    if (this.isCancelled) return undefined;
    const { signal } = this.request;
    let leave: (() => void) | undefined;
    try {
      return await new Promise<T | undefined>((resolve, reject) => {
        this.#interrupt = leave = () => resolve(undefined);
        signal.addEventListener('abort', leave);
        begin(resolve, reject);
      });
    } finally {
      if (leave) signal.removeEventListener('abort', leave);
      this.#interrupt = undefined;
    }
  }
}
