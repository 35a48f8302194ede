import type { MongoClient, MongoClientOptions } from 'mongodb';
import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import { assertUnambiguousCredentials, cleanUrl } from '../../core/backend/url-parts.js';

export type MongoClientClass = new (url: string, options: MongoClientOptions) => MongoClient;

/** Applied unless the URL has the same parameter. The driver's own timeouts are longer than a lease, or infinite. */
function getDefaults(timeoutMs: number): MongoClientOptions {
  const longerMs = Math.ceil(TIMEOUT_SHARES.mongodbDriver * timeoutMs);
  return {
    appName: 'nestjs-locked',
    // Two handshakes that hang block the pool for this long. A shorter timeout would fail the slow ones too, and with a
    // higher `maxConnecting`, more requests would wait for a slow handshake instead of taking an open connection.
    connectTimeoutMS: longerMs,
    serverSelectionTimeoutMS: Math.ceil(TIMEOUT_SHARES.mongodbServerSelection * timeoutMs),
    socketTimeoutMS: longerMs,
    waitQueueTimeoutMS: longerMs,
  };
}

/**
 * Creates a client that is not connected yet. The driver parses the URL now, but resolves an SRV name only when it
 * connects.
 *
 * @throws LockOptionsError if the URL is invalid. The driver's message can quote the password, so it is not included
 */
export function createClient(Client: MongoClientClass, text: unknown, timeoutMs = OPERATION_TIMEOUT_MS): MongoClient {
  // The driver accepts only a lower-case scheme.
  const url = typeof text === 'string' ? cleanUrl(text).replace(/^[^:]*/, (scheme) => scheme.toLowerCase()) : '';

  if (!/^mongodb(\+srv)?:\/\//.test(url)) {
    throw new LockOptionsError('url', 'must start with mongodb:// or mongodb+srv://.');
  }

  assertUnambiguousCredentials(url);
  const query = url.split('?')[1] ?? '';
  const given = new Set([...new URLSearchParams(query).keys()].map((name) => name.toLowerCase()));
  const defaults = Object.entries(getDefaults(timeoutMs)).filter(([name]) => !given.has(name.toLowerCase()));

  try {
    // The backend has its own retries, and retryable writes would make the server store a copy of each document.
    return new Client(url, { ...Object.fromEntries(defaults), retryWrites: false });
  } catch {
    throw new LockOptionsError(
      'url',
      'is not a valid MongoDB connection string. Check the hosts, check that the driver knows every parameter, and percent-encode special characters in the user name and password. A mongodb+srv:// URL has one host and no port.',
    );
  }
}
