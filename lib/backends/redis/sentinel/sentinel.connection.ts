import type { Redis, RedisOptions } from 'ioredis';
import { startWatchdog } from '../../../core/time/watchdog.js';
import { applyWorkarounds } from '../client/ioredis.workarounds.js';
import { isErrorReply } from '../client/error.kinds.js';
import type { ServerAddress } from './server.address.js';

/**
 * One connection to a Sentinel. It never reconnects, so no command or subscription outlives its socket. A request
 * without a timely reply closes it.
 */
export class SentinelConnection {
  readonly #client: Redis;
  readonly #credentials: readonly string[];
  readonly #ended = new AbortController();
  #firstError: NodeJS.ErrnoException | undefined;

  /** @param template a connection to the master, which provides the driver and the settings for Sentinels */
  constructor(
    template: Redis,
    address: ServerAddress,
    private readonly timeoutMs: number,
  ) {
    const { sentinelUsername, sentinelPassword, sentinelTLS, family, keepAlive } = template.options;
    this.#client = createClient(template, {
      host: address.host,
      port: address.port,
      family: address.family ?? family,
      tls: sentinelTLS,
      keepAlive,
      lazyConnect: true,
      retryStrategy: null,
      enableReadyCheck: false,
      disableClientInfo: true,
      disconnectTimeout: 0,
      // ioredis 6 would otherwise send HELLO, which fails before AUTH.
      protocol: 2,
    });
    this.#client.on('error', (error: Error) => (this.#firstError ??= error));
    this.#client.on('end', () => this.#ended.abort());
    if (sentinelUsername) this.#credentials = [sentinelUsername, sentinelPassword ?? ''];
    else this.#credentials = sentinelPassword ? [sentinelPassword] : [];
  }

  /** Aborts when the connection has ended, for any reason. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  async open(): Promise<void> {
    await this.#limitTime(this.#client.connect());
    if (this.#credentials.length === 0) return;
    // A Sentinel that needs no password rejects AUTH, but still serves us. The driver would print that on each connect.
    await this.call('auth', ...this.#credentials).catch((error: unknown) => {
      if (!isErrorReply(error) || String(error).includes('WRONGPASS')) throw error;
    });
  }

  call(command: string, ...args: string[]): Promise<unknown> {
    return this.#limitTime(this.#client.call(command, ...args));
  }

  onMessage(listener: (channel: string, message: string) => void): void {
    this.#client.on('message', listener);
  }

  /** Says why the connection has failed. Of an error reply, only the code is used, because it may quote the password. */
  explain(error: unknown): string {
    if (isErrorReply(error)) return (error as Error).message.replace(/ .*/s, '');
    return this.#firstError?.code ?? this.#firstError?.message ?? 'connection closed';
  }

  close(): void {
    // On a client that has already ended, disconnect() would start a timer for a socket that no longer exists.
    if (this.#client.status !== 'end') this.#client.disconnect();
  }

  #limitTime<T>(request: Promise<T>): Promise<T> {
    const cancelTimeout = startWatchdog(this.timeoutMs, () => {
      this.#firstError ??= new Error(`no reply within ${String(this.timeoutMs)} ms`);
      this.close();
    });
    return request.finally(cancelTimeout);
  }
}

/** Creates a client of the same driver that inherits no option, because those of the master do not suit a Sentinel. */
function createClient(template: Redis, options: RedisOptions & { protocol: 2 }): Redis {
  const unsetOptions = Object.fromEntries(Object.keys(template.options).map((name) => [name, undefined]));
  return applyWorkarounds(template.duplicate({ ...unsetOptions, ...options }));
}
