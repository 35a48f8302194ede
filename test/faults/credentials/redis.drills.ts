import type { Cluster, Redis } from 'ioredis';
import type { Ioredis } from '../../../lib/backends/redis/client/client.source.js';
import { openRedis, type RedisLockOptions } from '../../../lib/backends/redis/redis.options.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { RedisSentinel } from '../../support/servers/redis-sentinel.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { DRILL_TIMEOUT_MS, expectNoLossInDrill } from './drill.js';
import { RedisAccount } from './redis.account.js';

/** Runs the drill on a single Redis, Sentinel and a cluster, with the option `credentials` and with the user's client. */
export function describeRedisDrills(title: string, getDriver: () => Ioredis): void {
  describe(title, () => {
    let single: RedisServer;
    let sentinel: RedisSentinel;
    let cluster: RedisCluster;
    const clients: (Redis | Cluster)[] = [];

    beforeAll(async () => {
      [single, sentinel, cluster] = await Promise.all([startRedis(), RedisSentinel.start(), RedisCluster.start()]);
    }, 300_000);
    afterEach(() => {
      for (const client of clients.splice(0)) client.disconnect();
    });
    afterAll(() => Promise.all([single.stop(), sentinel.stop(), cluster.stop()]));

    function drill(account: RedisAccount, getOptions: () => RedisLockOptions, onChange?: () => void): Promise<void> {
      return expectNoLossInDrill({
        open: () => openRedis(getOptions(), getDriver()),
        rotate: () => account.rotate(onChange),
        untilSubscribed: () => account.untilSubscribed(),
      });
    }

    function track<Client extends Redis | Cluster>(client: Client): Client {
      clients.push(client);
      // The drill kills its connections.
      client.on('error', () => undefined);
      return client;
    }

    it.each([
      ['a single server', () => [single], () => ({ url: single.url })],
      ['Sentinel with minReplicas', () => sentinel.servers, () => ({ url: sentinel.url, minReplicas: 1 })],
      ['a cluster', () => cluster.nodes, () => ({ url: cluster.url })],
    ])(
      'loses no lease with `credentials` on %s',
      async (_, getServers, getOptions) => {
        const account = await RedisAccount.create(getServers());
        await drill(account, () => ({ ...getOptions(), credentials: () => Promise.resolve(account.login) }));
      },
      DRILL_TIMEOUT_MS,
    );

    it(
      'loses no lease with minReplicas if the application assigns the password to its client',
      async () => {
        const account = await RedisAccount.create(sentinel.servers);
        const { host, port } = await sentinel.master();
        const client = track(new (getDriver().Redis)({ host, port, ...account.login }));
        const onChange = (): void => void (client.options.password = account.login.password);
        await drill(account, () => ({ client, minReplicas: 1 }), onChange);
      },
      DRILL_TIMEOUT_MS,
    );

    it(
      'keeps its subscriber if the application assigns the password to its Cluster',
      async () => {
        const account = await RedisAccount.create(cluster.nodes);
        const nodes = cluster.nodes.map(({ host, port }) => ({ host, port }));
        const redisOptions = { ...account.login };
        const client = track(new (getDriver().Cluster)(nodes, { redisOptions }));
        // The application's own nodes need this on ioredis 6, which gives them a copy of `redisOptions`.
        client.on('+node', (node: Redis) => (node.options.password = account.login.password));
        const onChange = (): void => {
          for (const options of [redisOptions, ...client.nodes().map((node) => node.options)])
            Object.assign(options, account.login);
        };
        await drill(account, () => ({ client }), onChange);
      },
      DRILL_TIMEOUT_MS,
    );
  });
}
