import { reconnectDelayMs } from './connection.settings.js';
import type { RedisClient } from './redis.client.js';

type Listener = Parameters<RedisClient['on']>[1];

/**
 * A client of the `redis` package (node-redis). The type is declared here so that applications compile without that
 * package.
 */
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

/** Maps each ioredis event to the equivalent node-redis events. */
const EVENTS: Readonly<Record<string, readonly string[]>> = {
  ready: ['ready'],
  close: ['reconnecting', 'end'],
  end: ['end'],
  error: ['error'],
};

/**
 * Matches only the result of `createClient()`. Clusters, pools and Sentinel clients of node-redis have no subscriptions
 * of their own.
 */
export function isNodeRedis(client: object): client is NodeRedis {
  return 'isPubSubActive' in client && 'sendCommand' in client;
}

/** Adapts a node-redis client to the subset of the ioredis API that the backend uses. */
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

  /** Creates another client for the same server. It connects immediately and reconnects automatically. */
  duplicate(timeoutMs: number): NodeRedisClient {
    const { socket } = this.#client.options as { readonly socket?: object };
    const reconnectOptions = { connectTimeout: timeoutMs, reconnectStrategy: reconnectDelayMs };
    const duplicate = new NodeRedisClient(this.#client.duplicate({ socket: { ...socket, ...reconnectOptions } }));
    duplicate.connect().catch(() => undefined);
    return duplicate;
  }

  on(event: string, listener: Listener): void {
    if (event === 'message') this.#onMessage = listener;
    for (const nodeRedisEvent of EVENTS[event] ?? []) this.#client.on(nodeRedisEvent, listener);
  }

  off(event: string, listener: Listener): void {
    for (const nodeRedisEvent of EVENTS[event] ?? []) this.#client.off(nodeRedisEvent, listener);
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
    await this.#client.subscribe(channels, this.#forwardMessage);
    // node-redis does not contact the server if it is already subscribed, so PING verifies the connection.
    await this.call('ping');
  }

  readonly #forwardMessage = (message: string, channel: string): void => this.#onMessage(channel, message);
}
