/** Runs a task on demand, never concurrently. All calls that arrive during one run share the next run. */
export class CoalescingRunner {
  #current: Promise<unknown> = Promise.resolve();
  #next: Promise<void> | undefined;

  constructor(private readonly run: () => Promise<void>) {}

  /** @returns the result of a run that starts after this call */
  start(): Promise<void> {
    this.#next ??= this.#current.then(() => {
      this.#next = undefined;
      const run = this.run();
      this.#current = run.catch(() => undefined);
      return run;
    });
    return this.#next;
  }
}
