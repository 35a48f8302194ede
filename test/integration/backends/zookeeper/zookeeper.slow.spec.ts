import { randomUUID } from 'node:crypto';
import { zookeeper } from '../../../../lib/backends/zookeeper/index.js';
import type { LockBackend } from '../../../../lib/core/contract/backend.js';
import { type BackendFixture, describeLockBackend } from '../../../../lib/testing/index.js';
import { CONCURRENT_RUNNER, firstInQuickRun } from '../../../support/rounds.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { ZookeeperEnsemble } from '../../../support/servers/zookeeper-ensemble.js';
import { TICK_MS } from '../../../support/servers/zookeeper-definition.js';
import { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';

const SESSION_MS = 2_500;

/** Connects each client to a different server, if there is more than one. */
async function createFixture(servers: readonly ZookeeperServer[]): Promise<BackendFixture> {
  const proxies = new Map<LockBackend, TcpProxy>();
  const allProxies = await Promise.all([...servers, ...servers].slice(0, 2).map(({ url }) => TcpProxy.start(url)));
  const unusedProxies = [...allProxies];
  const chroot = randomUUID();
  return {
    // The server expires sessions only on a tick.
    leaseMs: SESSION_MS + 2 * TICK_MS,
    ownNumbers: true,
    open: () => {
      const proxy = unusedProxies.shift() as TcpProxy;
      const client = zookeeper({ url: `${proxy.url}/${chroot}?session=${SESSION_MS}ms` });
      proxies.set(client, proxy);
      return client;
    },
    silence: (client) => {
      const proxy = proxies.get(client) as TcpProxy;
      proxy.blackhole('both');
      return () => proxy.heal();
    },
    close: async () => {
      await Promise.all(allProxies.map((proxy) => proxy.close()));
    },
  };
}

it('supports marks and shared locks', () => {
  const { marks, shares } = zookeeper({ url: 'zookeeper://127.0.0.1' });
  expect([typeof marks, shares]).toEqual(['object', true]);
});

/** Each conformance rule uses its own chroot. */
describe.each(firstInQuickRun([ZookeeperServer, ZookeeperEnsemble]))('%p', (topology) => {
  let deployment: ZookeeperServer | ZookeeperEnsemble;

  beforeAll(async () => {
    deployment = await topology.start();
  }, 120_000);
  afterAll(() => deployment.stop());

  const servers = () => (deployment instanceof ZookeeperServer ? [deployment] : deployment.servers);
  describeLockBackend('zookeeper', () => createFixture(servers()), CONCURRENT_RUNNER);
});
