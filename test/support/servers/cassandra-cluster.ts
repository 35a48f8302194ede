import driver from 'cassandra-driver';
import { createKeyspace, withCassandra } from '../clients/with-cassandra.js';
import { freePorts } from '../free-ports.js';
import { pollUntil } from '../timing/poll-until.js';
import { downloadJars, KEYSPACE } from './cassandra-definition.js';
import { CassandraServer } from './cassandra-server.js';
import { startTogether, stopAll, stopOnFailure } from './start-together.js';

/** Linux treats all of 127.0.0.0/8 as loopback. On macOS, add the last two with `ifconfig lo0 alias`. */
const ADDRESSES = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
const TOKEN_RANGE = 2n ** 64n / BigInt(ADDRESSES.length);
const GOSSIP_TIMEOUT_MS = 120_000;

/** Three Cassandra nodes in one data centre. Each has a replica of every row. */
export class CassandraCluster {
  private constructor(
    readonly nodes: readonly [CassandraServer, CassandraServer, CassandraServer],
    private readonly port: number,
  ) {}

  static async start(): Promise<CassandraCluster> {
    await downloadJars();
    const [clientPort = 0, storagePort = 0] = await freePorts(2);
    const start = (address: string, i: number): Promise<CassandraServer> =>
      CassandraServer.start({
        member: { address, seeds: ADDRESSES, token: BigInt(i - 1) * TOKEN_RANGE, clientPort, storagePort },
      });
    const nodes = await startTogether(ADDRESSES.map(start));
    const cluster = new CassandraCluster(nodes as [CassandraServer, CassandraServer, CassandraServer], clientPort);
    await stopOnFailure(nodes, () => cluster.untilAllUp());
    return cluster;
  }

  get url(): string {
    return `cassandra://${ADDRESSES.map((address) => `${address}:${this.port}`).join(',')}/${KEYSPACE}`;
  }

  /** Resolves when each node can coordinate a read from all three nodes. Creates the keyspace if it is missing. */
  async untilAllUp(): Promise<void> {
    const readFromAll = (): Promise<boolean> =>
      withCassandra(`cassandra://${ADDRESSES[0]}:${this.port}`, async (client) => {
        await client.connect();
        if (client.hosts.length < ADDRESSES.length) return false;
        await createKeyspace(client, KEYSPACE, ADDRESSES.length);
        await client.execute(`CREATE TABLE IF NOT EXISTS ${KEYSPACE}.probe (id int PRIMARY KEY)`, [], {
          host: client.hosts.values()[0]!,
        });
        for (const host of client.hosts.values()) {
          const options = { host, consistency: driver.types.consistencies.all };
          await client.execute(`SELECT id FROM ${KEYSPACE}.probe WHERE id = 0`, [], options);
        }
        return true;
      });
    await pollUntil('all Cassandra nodes see each other', readFromAll, GOSSIP_TIMEOUT_MS);
  }

  /** Resolves when the other nodes have marked a killed node as down, and so refuse a read from all three. */
  async untilNoticedDown(dead: CassandraServer): Promise<void> {
    const { consistencies, responseErrorCodes } = driver.types;
    const retry = new driver.policies.retry.FallthroughRetryPolicy();
    for (const { url } of this.nodes.filter((node) => node !== dead)) {
      await withCassandra(url, async (client) => {
        await client.connect();
        const options = { host: client.hosts.get(new URL(url).host), consistency: consistencies.all, retry };
        const isRefused = (): Promise<boolean> =>
          client.execute('SELECT id FROM probe WHERE id = 0', [], options).then(
            () => false,
            (error: unknown) => (error as { code?: number }).code === responseErrorCodes.unavailableException,
          );
        await pollUntil('the node is marked as down', isRefused, GOSSIP_TIMEOUT_MS);
      });
    }
  }

  stop(): Promise<void> {
    return stopAll(this.nodes);
  }
}
