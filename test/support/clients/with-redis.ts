import { Redis } from 'ioredis';

/** Runs the callback on a temporary connection that does not reconnect. */
export async function withRedis<T>(url: string, work: (redis: Redis) => Promise<T>): Promise<T> {
  const redis = new Redis(url, { retryStrategy: () => null, autoResendUnfulfilledCommands: false });
  // The callback's commands reject with the same errors.
  redis.on('error', () => undefined);
  try {
    return await work(redis);
  } finally {
    // On a closed connection, disconnect() would start a timer for a socket that no longer exists.
    if (redis.status !== 'end') redis.disconnect();
  }
}
