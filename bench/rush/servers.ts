import { TcpProxy } from '../../test/support/proxy/tcp-proxy.js';
import { latency } from '../../test/support/proxy/toxics.js';
import { startMysql } from '../../test/support/servers/mysql-server.js';
import { type Server, startServer } from '../../test/support/servers/start-server.js';
import { withStandaloneMongodb } from '../mongodb/with-mongodb.js';
import { withRedis } from '../redis/with-redis.js';
import { withSqlServer } from '../sql/support/with-sql-server.js';
import type { Metrics } from '../support/benchmark.js';
import type { BackendName } from './open-backend.js';

export const ROUND_TRIP_MS = 5;

type Work = (url: string) => Promise<Metrics>;

const SERVERS: Readonly<Record<BackendName, (work: Work) => Promise<Metrics>>> = {
  redis: (work) => withRedis(({ url }) => work(url)),
  postgres: (work) => withSqlServer('postgres', work),
  mariadb: (work) => withSqlServer('mariadb', work),
  mysql: (work) => withServer(startMysql(), work),
  mongodb: withStandaloneMongodb,
  cassandra: (work) => withServer(startServer('cassandra'), work),
  zookeeper: (work) => withServer(startServer('zookeeper'), work),
};

/** Runs `work` with the URL of a new server, behind a proxy that imitates a network by delaying each request. */
export function withDistantServer(backend: BackendName, work: Work): Promise<Metrics> {
  return SERVERS[backend](async (url) => {
    const proxy = await TcpProxy.start(url);
    proxy.add(latency({ latencyMs: ROUND_TRIP_MS }), 'toServer');
    try {
      return await work(proxy.url);
    } finally {
      await proxy.close();
    }
  });
}

async function withServer(starting: Promise<Server>, work: Work): Promise<Metrics> {
  const server = await starting;
  try {
    return await work(server.url);
  } finally {
    await server.stop();
  }
}
