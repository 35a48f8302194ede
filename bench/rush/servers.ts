import { TcpProxy } from '../../test/support/proxy/tcp-proxy.js';
import { latency } from '../../test/support/proxy/toxics.js';
import { startShardedMongodb } from '../../test/support/servers/mongodb-sharded-cluster.js';
import { startMysql } from '../../test/support/servers/mysql-server.js';
import { type Server, startServer } from '../../test/support/servers/start-server.js';
import { withReplicaSet, withStandaloneMongodb } from '../mongodb/with-mongodb.js';
import { withRedis } from '../redis/with-redis.js';
import { withSqlServer } from '../sql/support/with-sql-server.js';
import type { Benchmark, Metrics, Scale } from '../support/benchmark.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import type { BackendName, Target } from './open-backend.js';

type Work = (url: string) => Promise<void>;

const SERVERS: Readonly<Record<BackendName, (work: Work) => Promise<void>>> = {
  redis: (work) => withRedis(({ url }) => work(url)),
  postgres: (work) => withSqlServer('postgres', work),
  mariadb: (work) => withSqlServer('mariadb', work),
  mysql: (work) => withServer(startMysql(), work),
  mongodb: withStandaloneMongodb,
  // Otherwise the driver would discover the member's own address, and bypass the proxy.
  'mongodb-replica': (work) => withReplicaSet((url) => work(`${url}&directConnection=true`)),
  'mongodb-sharded': (work) => withServer(startShardedMongodb(), work),
  cassandra: (work) => withServer(startServer('cassandra'), work),
  zookeeper: (work) => withServer(startServer('zookeeper'), work),
};

export interface Network {
  readonly backend: BackendName;
  /** The delay of a proxy that imitates a network. With 0, the processes connect directly. */
  readonly roundTripMs: number;
}

export interface Round extends Scale {
  readonly target: Target;
  readonly proxy: TcpProxy;
}

export function describeNetwork({ roundTripMs }: Network): string {
  return roundTripMs === 0 ? 'no proxy' : `a proxy adds ${String(roundTripMs)} ms to each round trip`;
}

/** Measures all rounds on one server. Each has its own proxy and its own keys. */
export function measureOnServer(
  { backend, roundTripMs }: Network,
  measure: (round: Round) => Promise<Metrics>,
): Pick<Benchmark, 'around' | 'cases'> {
  let serverUrl = '';
  let rounds = 0;

  const measureRound = async ({ ms }: Scale): Promise<Metrics> => {
    const proxy = await TcpProxy.start(serverUrl);
    proxy.add(latency({ latencyMs: roundTripMs }), 'toServer');
    const target = { backend, url: roundTripMs === 0 ? serverUrl : proxy.url, prefix: `${String(++rounds)} ` };
    try {
      return await measure({ ms, target, proxy });
    } finally {
      await proxy.close();
    }
  };

  return {
    around: (runRounds) =>
      SERVERS[backend]((url) => {
        serverUrl = url;
        return runRounds();
      }),
    cases: { [NESTJS_LOCKED]: measureRound },
  };
}

async function withServer(starting: Promise<Server>, work: Work): Promise<void> {
  const server = await starting;
  try {
    await work(server.url);
  } finally {
    await server.stop();
  }
}
