import { exponentialDelay } from '../../../core/util/retry.js';
import type { Server } from '../client/raw-client.js';

const SHORTEST_PAUSE_MS = 20;
/** An election takes some hundred ms: who pauses for longer doubles what it costs. */
const LONGEST_PAUSE_MS = 250;

/** Which server is tried next: one after another from a random one on, with a growing pause after each round in vain. */
export class ServerRotation {
  #next: number;
  #attempts = 0;

  constructor(private readonly servers: readonly Server[]) {
    this.#next = Math.floor(Math.random() * servers.length);
  }

  /** How long to wait before the next attempt, in ms. */
  get delayMs(): number {
    const rounds = this.#attempts / this.servers.length;
    if (rounds < 1 || !Number.isInteger(rounds)) return 0;
    return exponentialDelay(rounds - 1, SHORTEST_PAUSE_MS, LONGEST_PAUSE_MS);
  }

  next(): Server {
    this.#attempts++;
    return this.servers[this.#next++ % this.servers.length] as Server;
  }

  resetBackoff(): void {
    this.#attempts = 0;
  }
}
