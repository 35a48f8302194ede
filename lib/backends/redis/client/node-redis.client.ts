import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { reconnectDelayMs } from './connection.settings.js';
import type { RedisClient } from './redis.client.js';

type Listener = Parameters<RedisClient['on']>[1];

/** A client of the package `redis` (node-redis), spelled out: nobody's compiler needs that package because of us. */
export interface NodeRedis {
  readonly isOpen: boolean;
  readonly isReady: boolean;
  readonly isPubSubActive: boolean;
  readonly options: object;
  sendCommand(command: string[]): Promise<unknown>;
  subscribe(channels: string[], listener: (message: string, channel: string) => void): Promise<unknown>;
  duplicate(options: object): NodeRedis;
  connect(): Promise<unknown>;
  close(): Promise<unknown>;
  destroy(): void;
  on(event: string, listener: Listener): unknown;
  off(event: string, listener: Listener): unknown;
}

/** Events of ioredis, and what node-redis says then. */
const EVENTS: Readonly<Record<string, readonly string[]>> = {
  ready: ['ready'],
  close: ['reconnecting', 'end'],
  end: ['end'],
  error: ['error'],
};

/** Of `createClient()`: clusters, pools and Sentinels of the same package have no subscriptions of their own. */
export function isNodeRedis(client: object): client is NodeRedis {
  return 'isPubSubActive' in client && 'sendCommand' in client;
}

/** Has node-redis look like ioredis, as far as locks need it. */
export class NodeRedisClient implements RedisClient {
  readonly isCluster = false;
  readonly #client: NodeRedis;
  #onMessage: Listener = () => undefined;

  constructor(client: NodeRedis) {
    this.#client = client;
  }

  get status(): string {
    return this.#client.isReady ? 'ready' : 'connecting';
  }

  get options(): RedisClient['options'] {
    const { database } = this.#client.options as { readonly database?: number };
    return { db: database };
  }

  /** Another client of the same server, which connects now, and again whenever it has to. */
  duplicate(): NodeRedisClient {
    const { socket } = this.#client.options as { readonly socket?: object };
    const patience = { connectTimeout: OPERATION_TIMEOUT_MS, reconnectStrategy: reconnectDelayMs };
    const duplicate = new NodeRedisClient(this.#client.duplicate({ socket: { ...socket, ...patience } }));
    duplicate.connect().catch(() => undefined);
    return duplicate;
  }

  on(event: string, listener: Listener): void {
    if (event === 'message') this.#onMessage = listener;
    for (const theirs of EVENTS[event] ?? []) this.#client.on(theirs, listener);
  }

  off(event: string, listener: Listener): void {
    for (const theirs of EVENTS[event] ?? []) this.#client.off(theirs, listener);
  }

  connect(): Promise<unknown> {
    return this.#client.connect();
  }

  disconnect(reconnect = false): void {
    if (this.#client.isOpen) this.#client.destroy();
    if (reconnect && !this.#client.isOpen) this.connect().catch(() => undefined);
  }

  quit(): Promise<unknown> {
    return this.#client.close();
  }

  call(command: string, ...args: (string | number)[]): Promise<unknown> {
    return this.#client.sendCommand([command, ...args.map(String)]);
  }

  evalsha(...args: Parameters<RedisClient['evalsha']>): Promise<unknown> {
    return this.call('evalsha', ...args);
  }

  eval(...args: Parameters<RedisClient['eval']>): Promise<unknown> {
    return this.call('eval', ...args);
  }

  async subscribe(...channels: string[]): Promise<void> {
    await this.#client.subscribe(channels, this.#hear);
    // The second time the line above does not ask the server.
    await this.call('ping');
  }

  readonly #hear = (message: string, channel: string): void => this.#onMessage(channel, message);
}
