import { exponentialDelay } from '../../../core/time/retry.js';
import type { Server } from '../client/raw-client.js';
import { createRotatingLookup } from './address-rotation.js';

const MIN_DELAY_MS = 20;
/** A leader election takes a few hundred ms. A longer delay would double the length of the outage. */
const MAX_DELAY_MS = 250;

/**
 * Picks the server for each connection attempt: round-robin from a random start, with exponential backoff after each
 * failed round.
 */
export class ServerRotation {
  readonly #servers: readonly Server[];
  #nextIndex: number;
  #attempts = 0;

  constructor(servers: readonly Server[]) {
    this.#servers = servers.map((server) => ({ ...server, lookup: createRotatingLookup() }));
    this.#nextIndex = Math.floor(Math.random() * servers.length);
  }

  /** How long to wait before the next attempt, in ms. */
  get delayMs(): number {
    const rounds = this.#attempts / this.#servers.length;
    if (rounds < 1 || !Number.isInteger(rounds)) return 0;
    return exponentialDelay(rounds - 1, MIN_DELAY_MS, MAX_DELAY_MS);
  }

  next(): Server {
    this.#attempts++;
    return this.#servers[this.#nextIndex++ % this.#servers.length] as Server;
  }

  resetBackoff(): void {
    this.#attempts = 0;
  }
}
