import type { EventEmitter } from 'node:events';
import type { ConnectionOptions } from 'node:tls';
import type * as cassandra from 'cassandra-driver';
import type { CassandraTarget } from './cassandra.url.js';

/** The parts of `cassandra-driver` that the backend uses. */
export type Driver = Pick<typeof cassandra, 'Client' | 'policies' | 'types'>;

/** Slightly longer than Cassandra's default write timeout, so that the server can report a timeout itself. */
export const REQUEST_TIMEOUT_MS = 2_500;
/** The driver's default backoff starts at 1 s and grows to 10 minutes, which is far longer than a lease. */
const RECONNECT_MS = { first: 50, longest: 1_000 };

/** Sends statements through the application's client, or through a client that the backend owns. */
export interface Connection {
  connect(): Promise<void>;
  execute(statement: string, parameters: unknown[], options: cassandra.QueryOptions): Promise<cassandra.types.ResultSet>;
  /** Absent for the application's client. */
  close?(): Promise<void>;
}

export interface ClientSettings extends Pick<CassandraTarget, 'hosts' | 'port' | 'credentials'> {
  readonly localDataCenter: string | undefined;
  readonly tls: ConnectionOptions | undefined;
}

/** Uses the application's client, and never closes it. */
export function borrowClient(client: cassandra.Client): Connection {
  return {
    connect: () => client.connect(),
    execute: (statement, parameters, options) => client.execute(statement, parameters, options),
  };
}

/** A client that the backend owns. A closed client cannot connect again, so `connect` then creates a new one. */
export class OwnClient implements Connection {
  readonly #create: () => cassandra.Client;
  #client: cassandra.Client;
  #connecting: Promise<void> | undefined;
  #isClosed = false;

  constructor(driver: Driver, settings: ClientSettings) {
    this.#create = () => createClient(driver, settings);
    this.#client = this.#create();
  }

  connect(): Promise<void> {
    if (this.#isClosed) this.#client = this.#create();
    this.#isClosed = false;
    return (this.#connecting = this.#client.connect());
  }

  async execute(statement: string, parameters: unknown[], options: cassandra.QueryOptions) {
    return await this.#client.execute(statement, parameters, options);
  }

  async close(): Promise<void> {
    const client = this.#client;
    this.#isClosed = true;
    // The driver ignores a shutdown while it is connecting. The caller of `connect` handles a failure.
    await Promise.allSettled([this.#connecting]);
    // A reconnection that is in flight continues after the shutdown, and would keep the process alive.
    (client as ClientInternals).controlConnection?.on('newConnection', () => client.hosts.forEach(shutDownHost));
    await client.shutdown();
  }
}

type ClientInternals = cassandra.Client & { readonly controlConnection?: EventEmitter };
type HostInternals = cassandra.Host & { shutdown?(): Promise<void> };

function createClient({ Client, policies }: Driver, settings: ClientSettings): cassandra.Client {
  const { hosts, port, credentials, localDataCenter, tls } = settings;
  const { DCAwareRoundRobinPolicy, RoundRobinPolicy } = policies.loadBalancing;
  const client = new Client({
    contactPoints: [...hosts],
    // The driver also uses this port for the nodes that it discovers.
    protocolOptions: { port },
    ...(credentials && { credentials }),
    // By default, the driver accepts any certificate.
    ...(tls && { sslOptions: { ...tls, rejectUnauthorized: tls.rejectUnauthorized ?? true } }),
    policies: {
      // Any coordinator must wait for a majority of the replicas, so token-aware routing would gain little. It would
      // also keep using the replaced hosts that are shut down below.
      loadBalancing: localDataCenter === undefined ? new RoundRobinPolicy() : new DCAwareRoundRobinPolicy(localDataCenter),
      reconnection: new policies.reconnection.ExponentialReconnectionPolicy(RECONNECT_MS.first, RECONNECT_MS.longest),
    },
    isMetadataSyncEnabled: false,
    socketOptions: {
      connectTimeout: REQUEST_TIMEOUT_MS,
      readTimeout: REQUEST_TIMEOUT_MS,
      // Replaces a silent connection after one timeout. The default is 64, and renewals would wait for all of them.
      defunctReadTimeoutThreshold: 0,
    },
  });
  // After an outage, the driver replaces its hosts, but leaves the timers and connections of the old ones running.
  client.on('hostRemove', shutDownHost);
  return client;
}

function shutDownHost(host: HostInternals): void {
  // This never rejects: the driver ignores errors while it closes a connection.
  void host.shutdown?.();
}
