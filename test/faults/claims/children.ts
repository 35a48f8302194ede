import { Child } from '../../support/processes/child.js';

/** Starts the `*.child.mjs` programs of this folder. */
export class Children {
  readonly #started: Child[] = [];

  start(name: string, ...args: string[]): Child {
    const child = new Child(`test/faults/claims/${name}.child.mjs`, args);
    this.#started.push(child);
    return child;
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.#started.splice(0).map((child) => child.stop()));
  }
}
