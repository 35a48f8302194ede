import { once } from 'node:events';
import { Redis, type RedisOptions } from 'ioredis';
import { nestjsLocked, noLock, openLocker } from '../libraries.js';
import type { Library, WithLock } from '../library.js';
import { redisSemaphore, redlockExtend, verrou } from '../peers.js';
import { TIMING } from './settings.js';

/** The addresses of the Sentinels, the name of the master, and its credentials. */
export type Connection = Pick<RedisOptions, 'sentinels' | 'name' | 'username' | 'password'>;

/** One library, and the way in which it connects to the Sentinels. */
export interface Contender {
  readonly name: string;
  /** Runs in a worker process. */
  open(connection: Connection): Promise<WithLock>;
}

/** The result of `reconnectOnError` that makes ioredis reconnect and send the failed command again. */
const RECONNECT_AND_RESEND = 2;

export const withDefaults: Contender = {
  name: 'nestjs-locked',
  open: (connection) => openLocker({ connection }),
};

export const control: Contender = withOwnClient(noLock);

/** redlock's `using()` is left out. It retries a failed extension until the lease ends, so it reports a loss later. */
export const PEERS: readonly Contender[] = [redlockExtend, redisSemaphore, verrou].map(withOwnClient);

export const CONTENDERS: readonly Contender[] = [
  withDefaults,
  ...PEERS,
  { ...withOwnClient(nestjsLocked), name: 'nestjs-locked, `redis({ client })`' },
  control,
];

/** Gives the library a client with both options that ioredis has for a failover. */
function withOwnClient(library: Library): Contender {
  return {
    name: library.name,
    async open(connection) {
      const client = new Redis({
        ...connection,
        failoverDetector: true,
        reconnectOnError: ({ message }) => message.includes('READONLY') && RECONNECT_AND_RESEND,
      });
      // The client reconnects after these errors.
      client.on('error', () => undefined);
      // No round may begin before the detector listens to the Sentinels.
      await once(client, 'failoverSubscribed');
      return await library.open(client, TIMING);
    },
  };
}
