import { reconnectDelayMs } from './connection.settings.js';
import type { RedisClient } from './redis.client.js';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';
import { LockOptionsError } from '../../../core/contract/errors.js';

type Listener = Parameters<RedisClient['on']>[1];

/**
 * A client of the `redis` package (node-redis). The type is declared here so that applications compile without that
 * package.
 */
export interface NodeRedis {
  readonly isOpen: boolean;
  readonly isReady: boolean;
  readonly isPubSubActive: boolean;
  readonly options: object | undefined;
  sendCommand(command: string[]): Promise<unknown>;
  subscribe(channels: string[], listener: (message: string, channel: string) => void): Promise<unknown>;
  duplicate(options: object): NodeRedis;
  connect(): Promise<unknown>;
  /** node-redis 5 and later. */
  destroy?(): void;
  /** The name of `destroy` in node-redis 4. */
  disconnect?(): Promise<unknown>;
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

/**
 * In legacy mode, the commands of node-redis 4 take callbacks, and a subscription ends the process. Later versions ignore
 * the option, and have no `v4`. A quorum does not subscribe, and can work without one of its servers, so it is not checked.
 *
 * @throws LockOptionsError if the target's client is in legacy mode
 */
export function assertNoLegacyMode(target: object): void {
  const { client } = target as { readonly client?: object };
  if (client === undefined || !isNodeRedis(client) || !('v4' in client)) return;

  const { legacyMode } = (client.options ?? {}) as { readonly legacyMode?: boolean };
  if (!legacyMode) return;

  throw new LockOptionsError(
    'client',
    'has `legacyMode`, in which node-redis 4 cannot run locks. Pass `url` instead, or a client without `legacyMode`.',
  );
}

/**
 * node-redis 6 does not apply its `keyPrefix` to the raw commands that the backend sends. Applying it here would rename
 * the keys, so that old and new processes would not exclude each other during a rolling deployment.
 */
export function warnAboutKeyPrefix(target: object, onWarning: OnWarning): void {
  const { client } = target as { readonly client?: object };
  if (client === undefined || !isNodeRedis(client)) return;
  const { keyPrefix } = (client.options ?? {}) as { readonly keyPrefix?: string | Buffer | null };
  if (!keyPrefix?.length) return;
  onWarning(
    'redis-key-prefix',
    `Locks ignore the keyPrefix ${JSON.stringify(keyPrefix.toString())} of the node-redis client, but not that of an ` +
      'ioredis client, so processes with different clients can hold the same lock at the same time. To keep the ' +
      'current Redis keys, pass a client without keyPrefix in all processes. To use the prefix, replace `client` ' +
      'with `connection` and set keyPrefix there. That renames the keys, so stop the old processes first.',
  );
}

/** Adapts a node-redis client to the subset of the ioredis API that the backend uses. */
export class NodeRedisClient implements RedisClient {
  readonly isCluster = false;
  readonly #client: NodeRedis;
  #onMessage: Listener = () => undefined;
  /** The driver cannot close a socket that is still being opened. That socket would keep the process alive. */
  #isOpeningSocket = false;
  #shouldCloseWhenOpened = false;

  constructor(client: NodeRedis) {
    this.#client = client;
  }

  get status(): string {
    return this.#client.isReady ? 'ready' : 'connecting';
  }

  get options(): RedisClient['options'] {
    const { database } = (this.#client.options ?? {}) as { readonly database?: number };
    return { db: database };
  }

  /** Creates another client for the same server. It connects immediately and reconnects automatically. */
  duplicate(timeoutMs: number): NodeRedisClient {
    const { socket } = (this.#client.options ?? {}) as { readonly socket?: object };
    const reconnectOptions = { connectTimeout: timeoutMs, reconnectStrategy: reconnectDelayMs };
    const duplicate = new NodeRedisClient(this.#client.duplicate({ socket: { ...socket, ...reconnectOptions } }));
    duplicate.#watchSocket();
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
    if (!this.#client.isOpen) this.#isOpeningSocket = true;
    return this.#client.connect();
  }

  disconnect(reconnect = false): void {
    if (this.#isOpeningSocket && this.#client.isOpen) {
      this.#shouldCloseWhenOpened ||= !reconnect;
      return;
    }

    if (this.#client.isOpen) this.#destroy();
    if (reconnect && !this.#client.isOpen) this.connect().catch(() => undefined);
  }

  /**
   * Closes the connection after the replies in flight have arrived. The driver's own methods for this mark the client
   * as closed first, after which `disconnect()` could no longer close an unresponsive connection.
   */
  async quit(): Promise<void> {
    await this.call('ping');
    this.disconnect();
  }

  #watchSocket(): void {
    const onSettled = (): void => {
      this.#isOpeningSocket = false;
      // The driver still uses the socket directly after it has emitted the event.
      if (this.#shouldCloseWhenOpened) setImmediate(() => this.disconnect());
    };

    for (const event of ['connect', 'error']) this.#client.on(event, onSettled);
    this.#client.on('reconnecting', () => (this.#isOpeningSocket = true));
  }

  #destroy(): void {
    if (this.#client.destroy) this.#client.destroy();
    else this.#client.disconnect?.().catch(() => undefined);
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
