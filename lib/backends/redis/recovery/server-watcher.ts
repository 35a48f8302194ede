import type { Cluster, Redis } from 'ioredis';
import type { RedisClient } from '../client/redis.client.js';
import { readInfoSafely, type ServerInfo } from '../protocol/server-info.js';
import { wasMovedByFailover } from '../sentinel/failover.gate.js';

/** How often a server that has not answered is asked again, and a cluster while one of its masters is missing. */
const RETRY_MS = 400;

/** One master has taken the place of another. */
export interface Replacement {
  readonly next: ServerInfo;
  /** Whether this process has left a master that was not down, because a Sentinel has announced the next one. */
  readonly isPlanned: boolean;
}

export interface ServerListener {
  /** A connection has reached a master, which may be the same as before. */
  onMaster(info: ServerInfo): void;
  onReplaced(replacement: Replacement): void;
}

interface Connection {
  readonly client: RedisClient;
  /** `undefined` from the loss of the socket until the server of the next one has answered INFO. */
  server?: ServerInfo | undefined;
  /** Whether the cluster client listed the node as a replica when it answered. */
  wasListedAsReplica?: boolean;
  identifying?: Promise<void> | undefined;
}

/**
 * Notices when a master is replaced. Whenever a connection opens, it identifies the server: it sends INFO and reads the
 * `run_id`, which changes with each start of Redis. `RestartRecovery` acts on what it finds.
 *
 * Outside a cluster, every new `run_id` is a replacement. In a cluster, it is one only if a known master has gone, because a
 * new shard has a new `run_id` too. The driver connects to a node only when a command needs it, so this class does that itself.
 */
export class ServerWatcher {
  readonly #connections = new Map<RedisClient, Connection>();
  /** By `run_id`. */
  readonly #masters = new Map<string, ServerInfo>();
  #cluster: Cluster | undefined;
  #searchTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** @param routingKey returns a key that the Redis user may access */
  constructor(
    private readonly listener: ServerListener,
    private readonly routingKey: () => string,
  ) {}

  /** Whether a request that is sent now might reach a server that has replaced a known master unnoticed. */
  get mayReachSuccessor(): boolean {
    if (this.#masters.size === 0) return false;
    for (const { server } of this.#connections.values()) if (!server) return true;
    return false;
  }

  /** Whether a reply that arrives now comes from a known server. If not, {@link identify} makes it known. */
  get isIdentified(): boolean {
    for (const connection of this.#connections.values()) if (this.#needsIdentifying(connection)) return false;
    return true;
  }

  /** Must be called before the client is ready. In a cluster, only the first client runs scripts. */
  watch(client: RedisClient): void {
    if (!client.isCluster) this.#watchConnection(client);
    else if (!this.#cluster) this.#watchCluster(client as Cluster);
  }

  /** For a client that only subscribes, and so cannot send INFO. */
  ignore(client: RedisClient): void {
    this.#connections.delete(client);
  }

  /** @throws the driver's error */
  async identify(): Promise<void> {
    const unknown = [...this.#connections.values()].filter((connection) => this.#needsIdentifying(connection));
    await Promise.all(unknown.map((connection) => this.#identify(connection)));
  }

  /** Identifies each connected master again. Its settings can change, and so can the user's right to read them. */
  async readMasters(): Promise<ServerInfo[]> {
    const connections = [...this.#connections.values()].filter(({ server }) => server && !server.isReadOnlyReplica);
    await Promise.all(connections.map((connection) => this.#identify(connection)));
    return connections.flatMap(({ server }) => server ?? []);
  }

  /** Resolves with the replication section of each master, or with `undefined` unless all known masters have answered. */
  async pingMasters(): Promise<ServerInfo[] | undefined> {
    if (this.#masters.size === 0 || this.#findMissingMasters().length > 0) return undefined;

    const connections = [...this.#connections.values()].filter(({ server }) => !server?.isReadOnlyReplica);
    const onePerServer = new Map(connections.map((connection) => [connection.server?.runId, connection]));
    const replies = [...onePerServer.values()].map(async (connection) => {
      const { client, server } = connection;
      if (!server || !this.#masters.has(server.runId)) return undefined;
      const info = await this.#readInfo(client, 'replication');
      // After a reconnect, the driver sends the command again.
      return connection.server === server && info.get('role') !== '' ? info : undefined;
    });
    const masters = await Promise.all(replies.map((reply) => reply.catch(() => undefined)));
    return masters.every((master) => master !== undefined) ? masters : undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#connections.clear();
    clearTimeout(this.#searchTimer);
  }

  #watchConnection(client: RedisClient): void {
    const connection: Connection = { client };
    this.#connections.set(client, connection);

    client.on('ready', () => this.#identifyInBackground(connection));
    client.on('close', () => (connection.server = undefined));
  }

  /**
   * Retries after a failure, because without the driver's ready check, the server may still be loading its data. A
   * request that needs the server's identity in the meantime gets the error from {@link identify}.
   */
  #identifyInBackground(connection: Connection): void {
    const { client, server } = connection;
    if (server || client.status !== 'ready' || !this.#connections.has(client)) return;

    const retry = (): void => this.#identifyInBackground(connection);
    this.#identify(connection).catch(() => setTimeout(retry, RETRY_MS).unref());
  }

  #watchCluster(cluster: Cluster): void {
    this.#cluster = cluster;

    // The driver replaces the client of a node that has lost its connection.
    cluster.on('+node', (node: Redis) => node.once('connect', () => this.#watchConnection(node)));
    cluster.on('-node', (node: Redis) => {
      this.#connections.delete(node);
      this.#searchMissingMasters();
    });
    for (const event of ['ready', 'refresh']) cluster.on(event, () => this.#connectToMasters(cluster));
  }

  #connectToMasters(cluster: Cluster): void {
    // Until the cluster client is ready, a node that is still connecting would fail the driver's ready check.
    if (cluster.status !== 'ready' || this.#isClosed) return;

    const nodes = cluster.nodes('master');
    for (const node of nodes) if (node.status === 'wait') node.connect().catch(() => undefined);
    this.identify().catch(() => undefined);

    // A master that is missing although every shard has one has been removed from the cluster.
    const isComplete = nodes.every((node) => this.#connections.get(node)?.server?.isReadOnlyReplica === false);
    if (isComplete) for (const { runId } of this.#findMissingMasters()) this.#masters.delete(runId);
  }

  /** Makes the cluster client read its slots again and again, until every known master is reached or replaced. */
  #searchMissingMasters(): void {
    if (this.#searchTimer || this.#isClosed) return;

    this.#searchTimer = setTimeout(() => {
      this.#searchTimer = undefined;
      if (this.#findMissingMasters().length === 0) return;
      if (this.#cluster?.status === 'ready') this.#cluster.refreshSlotsCache();
      this.#searchMissingMasters();
    }, RETRY_MS).unref();
  }

  #needsIdentifying({ client, server, wasListedAsReplica }: Connection): boolean {
    if (client.status !== 'ready') return false;
    if (!server) return true;
    // A replica can be promoted while its connection stays open.
    return this.#cluster ? isListedAsReplica(client) !== wasListedAsReplica : server.isReadOnlyReplica;
  }

  #identify(connection: Connection): Promise<void> {
    const readServer = async (): Promise<void> => {
      const { client } = connection;
      const wasListedAsReplica = isListedAsReplica(client);
      const server = await this.#readInfo(client);
      connection.server = server;
      connection.wasListedAsReplica = wasListedAsReplica;
      if (!this.#isClosed) this.#onIdentified(client, server);
    };

    return (connection.identifying ??= readServer().finally(() => (connection.identifying = undefined)));
  }

  #readInfo(client: RedisClient, ...section: [] | [name: string]): Promise<ServerInfo> {
    return readInfoSafely(client, this.#cluster ? undefined : this.routingKey, ...section);
  }

  #onIdentified(client: RedisClient, server: ServerInfo): void {
    const { runId } = server;

    if (server.isReadOnlyReplica) {
      // A master that has stepped down has handed its writes over.
      if (this.#cluster) this.#masters.delete(runId);
      return;
    }

    this.listener.onMaster(server);
    if (runId === '') return;

    const [previous] = this.#cluster ? this.#findMissingMasters() : this.#masters.values();
    const isNew = !this.#masters.has(runId);
    this.#masters.set(runId, server);
    if (!isNew || !previous) return;

    this.#masters.delete(previous.runId);
    this.listener.onReplaced({ next: server, isPlanned: wasMovedByFailover(client) });
  }

  /** Returns the known masters to which no connection leads. */
  #findMissingMasters(): ServerInfo[] {
    const nodes = this.#cluster && new Set<RedisClient>(this.#cluster.nodes('all'));
    const connections = [...this.#connections.values()].filter(({ client }) => nodes?.has(client) ?? true);
    const reached = new Set(connections.map(({ server }) => server?.runId));
    return [...this.#masters.values()].filter(({ runId }) => !reached.has(runId));
  }
}

function isListedAsReplica(node: RedisClient): boolean {
  return (node as Redis).options.readOnly === true;
}
