import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { freePorts } from '../../../sample-app/demos/flash-sale/free-ports.js';
import { type Dose, ProxyConnection } from './connection.js';
import type { Filter } from './filter.js';
import { blackhole } from './hole.toxic.js';
import { type LostReplies, lostReplies } from './lost-reply.toxic.js';
import type { Direction, Toxic } from './toxic.js';

export interface AddedToxic {
  /** What it has held back passes; what it has lost, and who believes otherwise, is told by the connection's end. */
  remove(): void;
}

/** Stands before a server on a loopback port of its own, and does to connections what networks do. */
export class TcpProxy {
  readonly #connections = new Set<ProxyConnection>();
  #accepted = 0;
  /** In the order in which all passes them. */
  readonly #doses = new Set<Dose>();
  #listener: Server | undefined;
  #filter: Filter | undefined;
  #target: URL;

  private constructor(
    private readonly server: URL,
    private readonly port: number,
  ) {
    this.#target = server;
  }

  /** Before the server of a URL, whichever its protocol. */
  static async start(url: string): Promise<TcpProxy> {
    const [port = 0] = await freePorts(1);
    const proxy = new TcpProxy(new URL(url), port);
    await proxy.#listen();
    return proxy;
  }

  /** The server's URL, with this proxy's port. */
  get url(): string {
    const url = new URL(this.server);
    url.port = String(this.port);
    return url.href;
  }

  /** How many connections there have been. */
  get accepted(): number {
    return this.#accepted;
  }

  /** How many of them are over. */
  get ended(): number {
    return this.#accepted - this.#connections.size;
  }

  /** Does this to the connections that there are and to new ones (`proxy/toxics.ts`), after all that was added before. */
  add(toxic: Toxic, direction: Direction | 'both' = 'both'): AddedToxic {
    const dose: Dose = { toxic, direction };
    this.#doses.add(dose);
    for (const connection of this.#connections) connection.add(dose);
    return { remove: () => this.#remove(dose) };
  }

  /** Does this to the connections that there are, for good; new ones are well. */
  strike(toxic: Toxic, direction: Direction | 'both' = 'both'): void {
    for (const connection of this.#connections) connection.add({ toxic, direction });
  }

  /** Resets all connections; new ones are accepted. */
  cut(): void {
    for (const connection of this.#connections) connection.cut();
  }

  /** Lets nothing through, nor tells of it: what is sent, and that a side has closed, arrives after `heal()`. */
  blackhole(direction: Direction | 'both'): AddedToxic {
    return this.add(blackhole(), direction);
  }

  /** The connections that there are let nothing through any more, as behind a router that has forgotten them. */
  freeze(): void {
    this.strike(blackhole());
  }

  /** Has everything pass as the filter answers, after all else that is done to it; a later one takes its place. */
  filter(filter: Filter): void {
    this.#filter = filter;
  }

  /**
   * Loses one reply: a request that matches is served, its connection is reset instead of answered.
   *
   * @returns settles with the first chunk of the lost reply
   */
  dropNextReply(
    matches?: LostReplies['matches'],
    { isReply, how }: Pick<LostReplies, 'isReply' | 'how'> = {},
  ): Promise<Buffer> {
    return new Promise((resolve) => {
      const onLost = (chunk: Buffer): void => {
        // Silence goes on; a cut is over.
        if (how !== 'silence') added.remove();
        resolve(chunk);
      };
      const added = this.add(lostReplies({ matches, isReply, how, times: 1, onLost }));
    });
  }

  /** Refuses new connections, as where no server listens; those that there are stay. */
  refuse(): void {
    this.#listener?.close();
    this.#listener = undefined;
  }

  /** New connections go to another server, as when a name has got another address; `url` stays. */
  retarget(url: string): void {
    this.#target = new URL(url);
  }

  /** Ends all faults; what was held back passes. */
  async heal(): Promise<void> {
    this.#filter = undefined;
    for (const dose of this.#doses) this.#remove(dose);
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
    const connection = new ProxyConnection(client, this.#target, (direction, chunk) =>
      this.#filter ? this.#filter(direction, chunk) : chunk,
    );
    for (const dose of this.#doses) connection.add(dose);
    this.#connections.add(connection);
    this.#accepted++;
    void connection.closed.then(() => this.#connections.delete(connection));
  }

  #remove(dose: Dose): void {
    this.#doses.delete(dose);
    for (const connection of this.#connections) connection.remove(dose);
  }
}
