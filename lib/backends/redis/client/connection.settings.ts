import type { ClusterOptions, RedisOptions } from 'ioredis';
import { TIMEOUT_SHARES } from '../../../core/contract/timeout-shares.js';
import { exponentialDelay } from '../../../core/util/retry.js';

/**
 * ioredis options for the connections that the backend opens. While the server is unavailable, commands fail instead of
 * staying queued, because a lock that is granted long after the request is useless.
 */
export const CONNECTION_SETTINGS: RedisOptions = {
  keepAlive: 10_000,
  maxRetriesPerRequest: 2,
  autoResubscribe: false,
  retryStrategy: reconnectDelayMs,
  // Limits how long a socket that is already dead can keep the process from exiting.
  disconnectTimeout: 100,
  // READONLY means that the master was demoted to a replica. Returning 2 reconnects and resends the command.
  reconnectOnError: (error) => (error.message.startsWith('READONLY') ? 2 : false),
  // Returning null fails the pending commands and ends the client. RedisConnections then connects it again.
  sentinelRetryStrategy: (attempt) => (attempt < 3 ? reconnectDelayMs(attempt) : null),
};

/** The socket timeout closes an unresponsive connection, which would otherwise go unnoticed. */
export function getTimeoutSettings(timeoutMs: number): RedisOptions {
  return { connectTimeout: timeoutMs, socketTimeout: timeoutMs };
}

/** Returns the ioredis options for a single server or Sentinel. The user's options override the defaults. */
export function getClientOptions(options: RedisOptions, timeoutMs: number): RedisOptions {
  // ioredis asks one Sentinel at a time, and by default waits for ever. This leaves half of the time for the next one.
  const sentinelTimeoutMs = (TIMEOUT_SHARES.redisConnect * timeoutMs) / 2;
  return {
    ...CONNECTION_SETTINGS,
    ...getTimeoutSettings(timeoutMs),
    ...options,
    sentinelCommandTimeout: options.sentinelCommandTimeout ?? sentinelTimeoutMs,
    // The detector reacts too late to protect locks. On ioredis 5, it crashes the process if a Sentinel hangs or
    // rejects the password.
    failoverDetector: false,
  };
}

export const CLUSTER_SETTINGS: ClusterOptions = {
  retryDelayOnTryAgain: 50,
  retryDelayOnClusterDown: 50,
  retryDelayOnFailover: 50,
  clusterRetryStrategy: reconnectDelayMs,
  enableOfflineQueue: false,
  // Keep host names instead of resolving them to IP addresses, because TLS certificates are issued for host names.
  dnsLookup: (host, callback) => {
    callback(null, host);
  },
};

/** An operation waits for a few connection attempts. The delays are short so that it fails before its timeout. */
export function reconnectDelayMs(attempt: number): number {
  return exponentialDelay(attempt, 25, 400);
}
