/** Called once: without an argument when the znode no longer exists, or with the error that ended the watch. */
export type DeletionListener = (error?: Error) => void;

/**
 * Notifies listeners when a znode is deleted. All listeners of one znode share a single watch on the server. A watch
 * stays until it fires, even if it has no listeners left, so a later listener can reuse it.
 */
export class DeletionWatches {
  readonly #listeners = new Map<string, Set<DeletionListener>>();

  /**
   * @param setWatch sets a watch and resolves with `true`, or sets none and resolves with `false` if the znode does not
   * exist
   */
  constructor(private readonly setWatch: (path: string) => Promise<boolean>) {}

  /** @returns a function that removes the listener */
  add(path: string, listener: DeletionListener): () => void {
    let listeners = this.#listeners.get(path);
    if (!listeners) {
      this.#listeners.set(path, (listeners = new Set()));
      this.#startWatch(path);
    }

    listeners.add(listener);

    return () => {
      listeners.delete(listener);
    };
  }

  /** Handles a watch event. A watch fires only once, so it is set again if it is still needed. */
  handleEvent(path: string, isDeleted: boolean): void {
    if (isDeleted) this.#notify(path);
    // The znode's data changed. This is how Curator asks a holder to give up its lock.
    else if (this.#listeners.get(path)?.size) this.#startWatch(path);
    else this.#listeners.delete(path);
  }

  /** Fails all listeners because the connection has ended. */
  end(error: Error): void {
    for (const path of [...this.#listeners.keys()]) this.#notify(path, error);
  }

  #startWatch(path: string): void {
    this.setWatch(path).then(
      (exists) => {
        if (!exists) this.#notify(path);
      },
      (error: unknown) => this.#notify(path, error instanceof Error ? error : new Error(String(error))),
    );
  }

  #notify(path: string, error?: Error): void {
    const listeners = this.#listeners.get(path);
    this.#listeners.delete(path);
    for (const listener of listeners ?? []) listener(error);
  }
}
