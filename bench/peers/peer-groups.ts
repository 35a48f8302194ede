import { Redis } from 'ioredis';
import { startServer } from '../../test/support/servers/start-server.js';
import { sendFourLetterCommand } from '../../test/support/servers/zookeeper-definition.js';
import { ZookeeperServer } from '../../test/support/servers/zookeeper-server.js';
import { prepareRedis } from '../redis/support/with-redis.js';
import { share } from '../support/shared.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { recordVersion } from '../support/versions.js';
import type { JavaLibrary } from './java-program.js';

/** A lock library in another language. */
export type Peer = { readonly java: JavaLibrary; readonly kind: string } | 'kazoo';

/** A backend, and the libraries with which nestjs-locked is compared on it. */
export interface PeerGroup {
  readonly backend: string;
  readonly settings: string;
  /** The peers by row label. The first is a Java library, whose warm-up also warms up the server. */
  readonly peers: Readonly<Record<string, Peer>>;
  /** The adapter of nestjs-locked. */
  readonly module: string;
  /** Returns the URL of the server, which all cases share. */
  getUrl(): Promise<string>;
}

const CURATOR: JavaLibrary = { name: 'Curator', jar: /^curator-recipes-/, kinds: ['InterProcessMutex'] };
const REDISSON: JavaLibrary = { name: 'Redisson', jar: /^redisson-\d/, kinds: ['RLock', 'RFencedLock'] };

export const ZOOKEEPER_PEERS: PeerGroup = {
  backend: 'ZooKeeper',
  settings: 'one server without fsync (forceSync=no); Curator with InterProcessMutex, kazoo with Lock',
  peers: { Curator: { java: CURATOR, kind: 'InterProcessMutex' }, kazoo: 'kazoo' },
  module: `zookeeper/${NESTJS_LOCKED}`,
  getUrl: async () => {
    const server = await share('ZooKeeper', () => ZookeeperServer.start());
    recordVersion('ZooKeeper', await sendFourLetterCommand(server.port, 'srvr'));
    return server.url;
  },
};

export const REDIS_PEERS: PeerGroup = {
  backend: 'Redis',
  settings: 'Redisson with a fixed lease, cached scripts, no check for replicas and two Netty threads per core',
  peers: Object.fromEntries(REDISSON.kinds.map((kind) => [`Redisson ${kind}`, { java: REDISSON, kind }])),
  module: NESTJS_LOCKED,
  getUrl: async () => {
    const { url } = await share('Redis', () => startServer('redis', { ...process.env, LOCKED_REDIS_URL: '' }));
    const client = new Redis(url);
    try {
      await prepareRedis(client);
    } finally {
      client.disconnect();
    }
    return url;
  },
};
