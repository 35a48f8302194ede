import { createConnection, type Socket } from 'node:net';
import { reset } from './reset-socket.js';
import { type Filter, filtered } from './filter.js';
import { ProxyLane } from './lane.js';
import type { Arrival, Direction, Toxic } from './toxic.js';
import { WholeMessages } from './whole-messages.js';

const DIRECTIONS = ['toServer', 'toClient'] as const;

/** A toxic in the directions that are meant. */
export interface Dose {
  readonly toxic: Toxic;
  readonly direction: Direction | 'both';
}

/** A client's connection and the one to the server that goes with it. */
export class ProxyConnection {
  /** Settles when both ends have closed. */
  readonly closed: Promise<unknown>;
  readonly #sockets: readonly Socket[];
  readonly #lanes: Readonly<Record<Direction, ProxyLane>>;
  readonly #removals = new Map<Dose, () => void>();

  constructor(client: Socket, target: URL, filter: Filter) {
    const server = createConnection({ port: Number(target.port), host: target.hostname, allowHalfOpen: true });
    this.#sockets = [client, server];
    for (const socket of this.#sockets) socket.setNoDelay(true);
    this.closed = Promise.all(this.#sockets.map((socket) => new Promise((resolve) => socket.once('close', resolve))));
    void this.closed.then(() => this.#clear());
    const lane = (direction: Direction, from: Socket, to: Socket): ProxyLane => {
      const messages = target.protocol === 'zookeeper:' ? new WholeMessages() : undefined;
      return new ProxyLane(from, filtered(direction, filter), (arrival) => this.#deliver(arrival, to), messages);
    };
    this.#lanes = { toServer: lane('toServer', client, server), toClient: lane('toClient', server, client) };
  }

  add(dose: Dose): void {
    const stages = dose.toxic();
    const directions = dose.direction === 'both' ? DIRECTIONS : [dose.direction];
    const removals = directions.map((direction) => {
      const stage = stages[direction];
      return stage && this.#lanes[direction].add(stage);
    });
    this.#removals.set(dose, () => {
      for (const remove of removals) remove?.();
    });
  }

  remove(dose: Dose): void {
    this.#removals.get(dose)?.();
    this.#removals.delete(dose);
  }

  /** Both sides see "connection reset by peer"; what is under way is lost. */
  cut(): void {
    this.#clear();
    for (const socket of this.#sockets) reset(socket);
  }

  #deliver(arrival: Arrival, to: Socket): void {
    if ('chunk' in arrival) {
      if (to.writable) to.write(arrival.chunk);
    } else if (arrival.end === 'end') to.end();
    else if (arrival.end === 'reset') reset(to);
    else if (arrival.end === 'cut') this.cut();
    else this.#close();
  }

  /** Both sides see an end; what is under way is lost. */
  #close(): void {
    this.#clear();
    for (const socket of this.#sockets) socket.destroySoon();
  }

  #clear(): void {
    for (const lane of Object.values(this.#lanes)) lane.clear();
  }
}
