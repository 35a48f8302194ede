import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { freePorts } from '../free-ports.js';
import { blackhole } from './blackhole.toxic.js';
import { type DirectedToxic, ProxyConnection } from './connection.js';
import type { Filter } from './filter.js';
import { type LostRepliesOptions, lostReplies } from './lost-reply.toxic.js';
import type { Direction, Toxic } from './toxic.js';

export interface AddedToxic {
  /**
   * Forwards the data that the toxic held back. Ends the connection if the toxic discarded data or left it half-open.
   */
  remove(): void;
}

interface ProxyOptions {
  /** Imitates a direct connection to PostgreSQL: `inet_client_port()` returns the client's port instead of the proxy's. */
  readonly imitatesDirect?: boolean;
}

/** A TCP proxy on a loopback port that injects network faults between clients and a server. */
export class TcpProxy {
  readonly #connections = new Set<ProxyConnection>();
  #accepted = 0;
  /** The active toxics, in the order in which traffic passes through them. */
  readonly #toxics = new Set<DirectedToxic>();
  #listener: Server | undefined;
  #filter: Filter | undefined;
  #target: URL;

  private constructor(
    private readonly server: URL,
    private readonly port: number,
    private readonly options: ProxyOptions,
  ) {
    this.#target = server;
  }

  /** Starts a proxy for the server at the URL, whatever its protocol. */
  static async start(url: string, options: ProxyOptions = {}): Promise<TcpProxy> {
    const [port = 0] = await freePorts(1);
    const proxy = new TcpProxy(new URL(url), port, options);
    await proxy.#listen();
    return proxy;
  }

  /** The server's URL, with this proxy's port. */
  get url(): string {
    const url = new URL(this.server);
    url.port = String(this.port);
    return url.href;
  }

  /** The number of connections accepted so far. */
  get acceptedCount(): number {
    return this.#accepted;
  }

  /** The number of accepted connections that have closed. */
  get closedCount(): number {
    return this.#accepted - this.#connections.size;
  }

  /** Applies a toxic (see toxics.ts) to existing and future connections, after the toxics that were added earlier. */
  add(toxic: Toxic, direction: Direction | 'both' = 'both'): AddedToxic {
    const entry: DirectedToxic = { toxic, direction };
    this.#toxics.add(entry);
    for (const connection of this.#connections) connection.add(entry);
    return { remove: () => this.#remove(entry) };
  }

  /** Applies a toxic permanently to the existing connections. New connections are not affected. */
  applyToExisting(toxic: Toxic, direction: Direction | 'both' = 'both'): void {
    for (const connection of this.#connections) connection.add({ toxic, direction });
  }

  /** Resets all connections. New ones are still accepted. */
  cut(): void {
    for (const connection of this.#connections) connection.cut();
  }

  /** Silently holds back all traffic. Data and disconnects arrive after `heal()`. */
  blackhole(direction: Direction | 'both'): AddedToxic {
    return this.add(blackhole(), direction);
  }

  /** Permanently blocks the existing connections, like a router that has dropped their state. */
  freeze(): void {
    this.applyToExisting(blackhole());
  }

  /** Sets the filter that rewrites traffic after all toxics. Replaces the previous filter. */
  filter(filter: Filter): void {
    this.#filter = filter;
  }

  /**
   * Drops one reply: the server processes a matching request, but by default the client gets a reset instead of the
   * reply.
   *
   * @returns the first chunk of the dropped reply
   */
  dropNextReply(
    matches?: LostRepliesOptions['matches'],
    { isReply, how }: Pick<LostRepliesOptions, 'isReply' | 'how'> = {},
  ): Promise<Buffer> {
    return new Promise((resolve) => {
      const onLost = (chunk: Buffer): void => {
        // Silence lasts only while the toxic is active. After a cut, the toxic is no longer needed.
        if (how !== 'silence') added.remove();
        resolve(chunk);
      };
      const added = this.add(lostReplies({ matches, isReply, how, times: 1, onLost }));
    });
  }

  /** Refuses new connections, as if no server were listening. Existing connections stay open. */
  refuse(): void {
    this.#listener?.close();
    this.#listener = undefined;
  }

  /** Routes new connections to another server, as after a DNS change. `url` stays the same. */
  retarget(url: string): void {
    this.#target = new URL(url);
  }

  /**
   * Removes the filter and the toxics from `add()`, forwards the traffic that they held back, and accepts connections
   * again.
   */
  async heal(): Promise<void> {
    this.#filter = undefined;
    for (const entry of this.#toxics) this.#remove(entry);
    if (!this.#listener) await this.#listen();
  }

  async close(): Promise<void> {
    this.refuse();
    this.cut();
    await Promise.all([...this.#connections].map(({ closed }) => closed));
  }

  async #listen(): Promise<void> {
    this.#listener = createServer({ allowHalfOpen: true }, (client) => this.#accept(client));
    await once(this.#listener.listen(this.port, '127.0.0.1'), 'listening');
  }

  #accept(client: Socket): void {
    const connection = new ProxyConnection(client, this.#target, (direction, chunk) => {
      const data = this.options.imitatesDirect && direction === 'toServer' ? insertClientPort(chunk, client) : chunk;
      return this.#filter ? this.#filter(direction, data) : data;
    });
    for (const entry of this.#toxics) connection.add(entry);
    this.#connections.add(connection);
    this.#accepted++;
    void connection.closed.then(() => this.#connections.delete(connection));
  }

  #remove(entry: DirectedToxic): void {
    this.#toxics.delete(entry);
    for (const connection of this.#connections) connection.remove(entry);
  }
}

/** Keeps the length of the request, which is also in its header. */
function insertClientPort(request: Buffer, { remotePort }: Socket): Buffer {
  const toPort = (call: string): string => String(remotePort).padEnd(call.length);
  return Buffer.from(request.toString('latin1').replaceAll('inet_client_port()', toPort), 'latin1');
}
