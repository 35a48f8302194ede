import type { Client } from './client.js';
import { Fleet } from './fleet.js';

/** How to start and warm up the processes of one library. */
export interface Library {
  startClient(): Client;
  warmUp(fleet: Fleet): Promise<void>;
}

/** The fleets of one benchmark. Each starts and warms up on its first use. */
export class Fleets {
  readonly #fleets = new Map<string, Fleet>();

  /** @param name the name of the library, or for nestjs-locked the folder of the build */
  async get(name: string, library: Library): Promise<Fleet> {
    const known = this.#fleets.get(name);
    if (known) return known;
    const fleet = new Fleet(() => library.startClient());
    this.#fleets.set(name, fleet);
    process.stderr.write('    warming up …\n');
    await fleet.ready;
    await library.warmUp(fleet);
    return fleet;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#fleets.values()].map((fleet) => fleet.stop()));
    this.#fleets.clear();
  }
}
