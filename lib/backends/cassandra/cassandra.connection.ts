import type { ConnectionOptions } from 'node:tls';
import type * as cassandra from 'cassandra-driver';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import type { CassandraTarget } from './cassandra.url.js';

/** The parts of `cassandra-driver` that the backend uses. */
export type Driver = Pick<typeof cassandra, 'Client' | 'errors' | 'policies' | 'types'>;

/** The driver's timeout for an operation timeout. */
export function getRequestTimeoutMs(operationTimeoutMs: number): number {
  return Math.ceil(TIMEOUT_SHARES.cassandraDriver * operationTimeoutMs);
}

/** The driver's default backoff starts at 1 s and grows to 10 minutes, which is far longer than a lease. */
const RECONNECT_MS = { first: 50, longest: 1_000 };

/** Sends statements through the application's client, or through a client that the backend owns. */
export interface Connection {
  /** @param timeoutMs the request timeout of a client that the backend owns */
  connect(timeoutMs: number): Promise<void>;
  execute(
    statement: string,
    parameters: unknown[],
    options: cassandra.QueryOptions,
  ): Promise<cassandra.types.ResultSet>;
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

/**
 * A client that the backend owns. When it has lost all nodes, the next statement replaces it with a new client, which
 * resolves the host names again.
 *
 * The driver has its own recovery for that case, but it leaks timers and connections that outlive `shutdown()` and keep
 * the process alive. `connectClient` therefore disables it.
 */
export class OwnClient implements Connection {
  readonly #driver: Driver;
  readonly #settings: ClientSettings;
  #client: cassandra.Client | undefined;
  #replacing: Promise<cassandra.Client> | undefined;
  #isOpen = false;
  #timeoutMs = 0;

  constructor(driver: Driver, settings: ClientSettings) {
    this.#driver = driver;
    this.#settings = settings;
  }

  async connect(timeoutMs: number): Promise<void> {
    this.#isOpen = true;
    this.#timeoutMs = timeoutMs;
    await this.#getClient();
  }

  async execute(statement: string, parameters: unknown[], options: cassandra.QueryOptions) {
    return await (await this.#getClient()).execute(statement, parameters, options);
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    // The driver ignores a shutdown while it is connecting. If connecting fails, its caller gets the error.
    await Promise.allSettled([this.#replacing]);
    await this.#shutDownClient();
  }

  async #getClient(): Promise<cassandra.Client> {
    if (!this.#isOpen) throw new this.#driver.errors.NoHostAvailableError({}, 'The lock backend is closed.');
    const { localDataCenter } = this.#settings;
    const isUsable = (host: cassandra.Host): boolean =>
      host.isUp() && (localDataCenter === undefined || host.datacenter === localDataCenter);
    if (this.#client?.hosts.values().some(isUsable)) return this.#client;
    return await (this.#replacing ??= this.#replaceClient().finally(() => (this.#replacing = undefined)));
  }

  async #replaceClient(): Promise<cassandra.Client> {
    await this.#shutDownClient();
    return (this.#client = await connectClient(this.#driver, this.#settings, this.#timeoutMs));
  }

  async #shutDownClient(): Promise<void> {
    const client = this.#client;
    this.#client = undefined;
    await client?.shutdown();
  }
}

async function connectClient(
  { Client, policies }: Driver,
  settings: ClientSettings,
  timeoutMs: number,
): Promise<cassandra.Client> {
  const { hosts, port, credentials, localDataCenter, tls } = settings;
  const { DCAwareRoundRobinPolicy, RoundRobinPolicy } = policies.loadBalancing;
  const client = new Client({
    contactPoints: [...hosts],
    // The driver also uses this port for the nodes that it discovers.
    protocolOptions: { port },
    ...(credentials && { credentials }),
    // By default, the driver accepts any certificate.
    ...(tls && { sslOptions: { ...tls, rejectUnauthorized: tls.rejectUnauthorized ?? true } }),
    // Any coordinator must wait for a majority of the replicas, so routing by token would gain little.
    isMetadataSyncEnabled: false,
    policies: {
      loadBalancing:
        localDataCenter === undefined ? new RoundRobinPolicy() : new DCAwareRoundRobinPolicy(localDataCenter),
      reconnection: new policies.reconnection.ExponentialReconnectionPolicy(RECONNECT_MS.first, RECONNECT_MS.longest),
    },
    socketOptions: {
      connectTimeout: timeoutMs,
      readTimeout: timeoutMs,
      // Drops a silent connection after one timeout. The default is 64, and renewals would fail until then.
      defunctReadTimeoutThreshold: 0,
    },
  });
  await client.connect();
  // Without contact points, the driver only reconnects to the nodes that it knows.
  (client as cassandra.Client & { options: cassandra.ClientOptions }).options.contactPoints = [];
  return client;
}
