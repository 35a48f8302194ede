import { createConnection, type Socket } from 'node:net';
import { reset } from './reset-socket.js';
import { type Filter, createFilterTransform } from './filter.js';
import { ProxyPipe } from './pipe.js';
import type { Packet, Direction, Toxic } from './toxic.js';
import { MessageAssembler } from './message-assembler.js';

const DIRECTIONS = ['toServer', 'toClient'] as const;

/** A toxic, and the directions to which it applies. */
export interface DirectedToxic {
  readonly toxic: Toxic;
  readonly direction: Direction | 'both';
}

/** A client connection, and the proxy's matching connection to the server. */
export class ProxyConnection {
  /** Resolves when both sockets have closed. */
  readonly closed: Promise<unknown>;
  readonly #sockets: readonly Socket[];
  readonly #pipes: Readonly<Record<Direction, ProxyPipe>>;
  readonly #removals = new Map<DirectedToxic, () => void>();

  constructor(client: Socket, target: URL, filter: Filter) {
    const server = createConnection({ port: Number(target.port), host: target.hostname, allowHalfOpen: true });
    this.#sockets = [client, server];
    for (const socket of this.#sockets) socket.setNoDelay(true);
    this.closed = Promise.all(this.#sockets.map((socket) => new Promise((resolve) => socket.once('close', resolve))));
    void this.closed.then(() => this.#clear());
    const pipe = (direction: Direction, from: Socket, to: Socket): ProxyPipe => {
      const messages = target.protocol === 'zookeeper:' ? new MessageAssembler() : undefined;
      return new ProxyPipe(
        from,
        createFilterTransform(direction, filter),
        (packet) => this.#deliver(packet, to),
        messages,
      );
    };
    this.#pipes = { toServer: pipe('toServer', client, server), toClient: pipe('toClient', server, client) };
  }

  add(entry: DirectedToxic): void {
    const transforms = entry.toxic();
    const directions = entry.direction === 'both' ? DIRECTIONS : [entry.direction];
    const removals = directions.map((direction) => {
      const transform = transforms[direction];
      return transform && this.#pipes[direction].add(transform);
    });
    this.#removals.set(entry, () => {
      for (const remove of removals) remove?.();
    });
  }

  remove(entry: DirectedToxic): void {
    this.#removals.get(entry)?.();
    this.#removals.delete(entry);
  }

  /** Both sides see "connection reset by peer". Data in flight is lost. */
  cut(): void {
    this.#clear();
    for (const socket of this.#sockets) reset(socket);
  }

  #deliver(packet: Packet, to: Socket): void {
    if ('chunk' in packet) {
      if (to.writable) to.write(packet.chunk);
    } else if (packet.end === 'end') to.end();
    else if (packet.end === 'reset') reset(to);
    else if (packet.end === 'cut') this.cut();
    else this.#close();
  }

  /** Both sides see a normal end of the stream. Data in flight is lost. */
  #close(): void {
    this.#clear();
    for (const socket of this.#sockets) socket.destroySoon();
  }

  #clear(): void {
    for (const pipe of Object.values(this.#pipes)) pipe.clear();
  }
}
