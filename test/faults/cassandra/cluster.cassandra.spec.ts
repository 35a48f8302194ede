import { randomUUID } from 'node:crypto';
import driver, { type Client } from 'cassandra-driver';
import { createCassandraAdapter } from '../../../lib/backends/cassandra/cassandra.options.js';
import { cassandra, type CassandraLockOptions } from '../../../lib/backends/cassandra/index.js';
import { compareAndSwapBackend, type SwapResult } from '../../../lib/backends/compare-and-swap/index.js';
import { Locker } from '../../../lib/core/index.js';
import { createCassandraClient } from '../../support/clients/with-cassandra.js';
import { CassandraCluster } from '../../support/servers/cassandra-cluster.js';
import type { CassandraServer } from '../../support/servers/cassandra-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const { AllowListPolicy, RoundRobinPolicy } = driver.policies.loadBalancing;
const TIMEOUT_MS = 180_000;

describe('three Cassandra nodes', () => {
  let cluster: CassandraCluster;
  const cleanups: (() => Promise<unknown>)[] = [];

  beforeAll(async () => {
    cluster = await CassandraCluster.start();
    await prepareAdapter({ url: cluster.url, createTable: true });
  }, 300_000);

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  }, TIMEOUT_MS);

  afterAll(() => cluster.stop());

  /** Creates a client whose statements are all coordinated by one node. */
  function connectTo({ url }: CassandraServer): Client {
    const loadBalancing = new AllowListPolicy(new RoundRobinPolicy(), [new URL(url).host]);
    const client = createCassandraClient(url, { policies: { loadBalancing } });
    cleanups.push(() => client.shutdown());
    return client;
  }

  async function prepareAdapter(options: CassandraLockOptions) {
    const adapter = createCassandraAdapter(options, driver);
    cleanups.push(() => adapter.close());
    await adapter.prepare();
    return adapter;
  }

  async function openLocker(): Promise<Locker> {
    const backend = cassandra({ url: cluster.url });
    const locks = new Locker(backend, { lease: '60s' });
    cleanups.push(() => locks.close({ drain: 0 }));
    await backend.ping();
    return locks;
  }

  async function kill(node: CassandraServer): Promise<void> {
    await node.kill();
    cleanups.unshift(() => node.restart('kept'));
  }

  it(
    'creates one table when each node is asked to create it at the same time',
    async () => {
      const table = 'created_together';
      const clients = cluster.nodes.map(connectTo);
      await Promise.all(clients.map((client) => client.connect()));
      await Promise.all(clients.map((client) => prepareAdapter({ client, table, createTable: true })));

      const readId = async (client: Client): Promise<string> => {
        const query = 'SELECT id FROM system_schema.tables WHERE keyspace_name = ? AND table_name = ?';
        return String((await client.execute(query, [client.keyspace, table])).first()['id']);
      };
      expect(new Set(await Promise.all(clients.map(readId))).size).toBe(1);
      for (const client of clients)
        await client.execute(`SELECT id FROM ${table} WHERE id = 'a'`, [], {
          consistency: driver.types.consistencies.all,
        });
    },
    TIMEOUT_MS,
  );

  it(
    'reports a write timeout as an unknown outcome, and then completes the acquire',
    async () => {
      const [coordinator, ...replicas] = cluster.nodes;
      const adapter = await prepareAdapter({ client: connectTo(coordinator) });
      const results: SwapResult[] = [];
      const backend = compareAndSwapBackend({
        name: adapter.name,
        read: (id) => adapter.read(id),
        // The other replicas are paused during the first write.
        swap: async (request) => {
          if (results.length === 0) for (const node of replicas) node.signal('SIGSTOP');
          const result = await adapter.swap(request).finally(() => replicas.forEach((node) => node.signal('SIGCONT')));
          results.push(result);
          return result;
        },
      });
      // Longer than the server's write timeout and the serial read that follows it.
      backend.setOperationTimeout?.(15_000);
      const key = randomUUID();
      const hold = await backend.acquire({
        key,
        owner: 'first',
        mode: 'exclusive',
        leaseMs: 60_000,
        turns: 1,
        mayWait: false,
        signal: new AbortController().signal,
      });

      const writeTimeout = { code: driver.types.responseErrorCodes.writeTimeout, writeType: 'CAS' };
      expect(results[0]).toMatchObject({ outcome: 'unknown', cause: { cause: writeTimeout } });
      expect(hold).not.toHaveProperty('busy');
      await expect((await openLocker()).acquire(key, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    },
    TIMEOUT_MS,
  );

  it(
    'keeps locks while one node is down, and grants none while two are down',
    async () => {
      const [first, second] = [await openLocker(), await openLocker()];
      const lease = await first.acquire('held');

      await kill(cluster.nodes[0]);
      await expect(second.acquire('held', { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
      expect(await lease.release()).toMatchObject({ released: true });
      expect(await second.using('held', ({ token }) => token)).toBeGreaterThan(lease.token);

      await kill(cluster.nodes[1]);
      await expect(first.acquire('free', { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BACKEND' });

      await cleanups.shift()?.();
      await pollUntil('the key is granted again', () => first.using('free', () => true), 90_000);
    },
    TIMEOUT_MS,
  );
});
