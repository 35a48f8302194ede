import { Redis } from 'ioredis';
import { Redis as Redis5 } from 'ioredis-5';
import { createClient } from 'redis';
import { createClient as createClient4 } from 'redis-4';
import { createClient as createClient5 } from 'redis-5';

/** The members that ioredis and node-redis have in common. */
export interface ApplicationClient {
  readonly options: { password?: string };
  connect(): Promise<unknown>;
  disconnect(): unknown;
  select(database: number): Promise<unknown>;
  ping(): Promise<unknown>;
  on(event: string, listener: () => void): unknown;
}

type CreateClient = (url: string) => { on(event: 'error', listener: () => void): unknown };

const DRIVERS: Readonly<Record<string, CreateClient>> = {
  'ioredis 5': (url) => new Redis5(url, { lazyConnect: true }),
  'ioredis 6': (url) => new Redis(url, { lazyConnect: true }),
  'node-redis 4': (url) => createClient4({ url }),
  'node-redis 5': (url) => createClient5({ url }),
  'node-redis 6': (url) => createClient({ url }),
};

export const REDIS_DRIVERS = Object.keys(DRIVERS);

/** Creates clients with the defaults of their driver, as an application would, and closes them together. */
export class RedisClients {
  readonly #clients: ApplicationClient[] = [];

  /** The client is not connected. Its type lets it pass as the option `client`. */
  create(driver: string, url: string): ApplicationClient & Redis {
    const client = DRIVERS[driver]?.(url) as ApplicationClient & Redis;
    client.on('error', () => undefined);
    this.#clients.push(client);
    return client;
  }

  async connect(driver: string, url: string): Promise<ApplicationClient & Redis> {
    const client = this.create(driver, url);
    await client.connect();
    return client;
  }

  async close(): Promise<void> {
    const open = this.#clients.splice(0).filter((client) => Reflect.get(client, 'isOpen') !== false);
    for (const client of open) await client.disconnect();
  }
}
