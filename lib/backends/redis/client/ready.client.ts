import { TIMEOUT_SHARES } from '../../../core/contract/timeout-shares.js';
import type { RedisClient, ScriptClient } from './redis.client.js';
import { isErrorReply } from './redis.errors.js';

/** The number of failed connection attempts after which waiting commands are rejected. */
const MAX_FAILED_ATTEMPTS = 3;

/**
 * Sends scripts only while the client is connected. Otherwise the driver would queue them for as long as all Sentinels
 * or the whole cluster are unavailable, and send them long after the callers have given up.
 */
export class ReadyClient implements ScriptClient {
  #pendingReady: Promise<void> | undefined;

  /**
   * @param getConnectionError returns the reason why the client is not connected, if it is known
   * @param scripts runs the scripts; defaults to `client`
   */
  constructor(
    private readonly client: RedisClient,
    private readonly getConnectionError: () => Error | undefined,
    private readonly operationTimeoutMs: number,
    private readonly scripts: ScriptClient = client,
  ) {}

  evalsha(...args: Parameters<ScriptClient['evalsha']>): Promise<unknown> {
    return this.#canSend ? this.scripts.evalsha(...args) : this.ready().then(() => this.scripts.evalsha(...args));
  }

  eval(...args: Parameters<ScriptClient['eval']>): Promise<unknown> {
    return this.#canSend ? this.scripts.eval(...args) : this.ready().then(() => this.scripts.eval(...args));
  }

  /** Resolves when commands can be sent. Rejects with the error of the last connection attempt. */
  ready(): Promise<void> {
    if (this.#canSend) return Promise.resolve();
    if (!this.#pendingReady) {
      this.#pendingReady = this.#waitUntilReady();
      const cleanUp = (): void => {
        this.#pendingReady = undefined;
      };
      // Registered first, so it runs just before the waiting commands are sent. No newer command can overtake them.
      this.#pendingReady.then(cleanUp, cleanUp);
    }
    return this.#pendingReady;
  }

  /** Also true for a client that has ended permanently, because the driver then rejects the command itself. */
  get #canSend(): boolean {
    return !this.#pendingReady && ['ready', 'end'].includes(this.client.status);
  }

  #waitUntilReady(): Promise<void> {
    const { client } = this;
    if (typeof client.status !== 'string') return Promise.reject(new Error('Not a real client: it has no status.'));
    // The user created this client with `lazyConnect` and has not used it yet.
    if (client.status === 'wait') client.connect().catch(() => undefined);
    return new Promise<void>((resolve, reject) => {
      let failures = 0;
      const cleanUp = (): void => {
        clearTimeout(timer);
        for (const [event, listener] of Object.entries(listeners)) client.off(event, listener);
      };
      const fail = (): void => {
        cleanUp();
        const error = this.getConnectionError() ?? new Error('Connection is closed.');
        // A server without TLS does not answer the handshake, so the driver's error gives no hint of the cause.
        reject(client.options.tls && !isErrorReply(error) ? new Error(`No TLS connection: ${error.message}`) : error);
      };
      const listeners = {
        ready: () => {
          cleanUp();
          resolve();
        },
        close: () => {
          if (++failures === MAX_FAILED_ATTEMPTS || isErrorReply(this.getConnectionError())) fail();
        },
        end: fail,
      };
      const timer = setTimeout(fail, TIMEOUT_SHARES.redisConnect * this.operationTimeoutMs);
      for (const [event, listener] of Object.entries(listeners)) client.on(event, listener);
    });
  }
}
