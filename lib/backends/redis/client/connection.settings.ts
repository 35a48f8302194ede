import type { ClusterOptions, RedisOptions } from 'ioredis';
import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { exponentialDelay } from '../../../core/util/retry.js';

/**
 * For the connections that we open. Commands fail rather than queue while the server is away: a lock that is granted
 * long after it was asked for helps nobody. A silent link is cut, because nothing else would notice it.
 */
export const CONNECTION_SETTINGS: RedisOptions = {
  connectTimeout: OPERATION_TIMEOUT_MS,
  socketTimeout: OPERATION_TIMEOUT_MS,
  keepAlive: 10_000,
  maxRetriesPerRequest: 2,
  autoResubscribe: false,
  retryStrategy: reconnectDelayMs,
  // How long a process that is done stays for a socket that is gone already.
  disconnectTimeout: 100,
  // A master that has become a replica: go and find the new one, and ask it again.
  reconnectOnError: (error) => (error.message.startsWith('READONLY') ? 2 : false),
  // Then what was under way fails, and it begins anew.
  sentinelRetryStrategy: (times) => (times < 3 ? reconnectDelayMs(times) : null),
};

export const CLUSTER_SETTINGS: ClusterOptions = {
  slotsRefreshTimeout: OPERATION_TIMEOUT_MS,
  retryDelayOnTryAgain: 50,
  retryDelayOnClusterDown: 50,
  retryDelayOnFailover: 50,
  clusterRetryStrategy: reconnectDelayMs,
  enableOfflineQueue: false,
  // As they are, and not by their addresses: certificates name hosts.
  dnsLookup: (host, callback) => {
    callback(null, host);
  },
};

/** Soon enough that an operation, which waits for a few of them, is told in time that nobody is there. */
export function reconnectDelayMs(times: number): number {
  return exponentialDelay(times, 25, 400);
}
