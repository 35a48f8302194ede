import { randomUUID } from 'node:crypto';
import { zookeeper } from '../../../../lib/backends/zookeeper/index.js';
import type { LockBackend } from '../../../../lib/core/contract/backend.js';
import { type BackendFixture, describeLockBackend } from '../../../../lib/testing/index.js';
import { AT_ONCE, some } from '../../../support/rounds.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { ZookeeperEnsemble } from '../../../support/servers/zookeeper-ensemble.js';
import { TICK_MS } from '../../../support/servers/zookeeper-kind.js';
import { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';

const SESSION_MS = 2_500;

/** Each client reaches a server of its own, as far as there are so many. */
async function fixtureOn(servers: readonly ZookeeperServer[]): Promise<BackendFixture> {
  const proxies = new Map<LockBackend, TcpProxy>();
  const all = await Promise.all([...servers, ...servers].slice(0, 2).map(({ url }) => TcpProxy.start(url)));
  const free = [...all];
  const chroot = randomUUID();
  return {
    // Sessions end with a tick of the server.
    leaseMs: SESSION_MS + 2 * TICK_MS,
    ownNumbers: true,
    open: () => {
      const proxy = free.shift() as TcpProxy;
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
      await Promise.all(all.map((proxy) => proxy.close()));
    },
  };
}

it('has marks, and shares keys', () => {
  const { marks, shares } = zookeeper({ url: 'zookeeper://127.0.0.1' });
  expect([typeof marks, shares]).toEqual(['object', true]);
});

/** Each rule has a node of its own. */
describe.each(some([ZookeeperServer, ZookeeperEnsemble]))('%p', (extent) => {
  let started: ZookeeperServer | ZookeeperEnsemble;

  beforeAll(async () => {
    started = await extent.start();
  }, 120_000);
  afterAll(() => started.stop());

  const servers = () => (started instanceof ZookeeperServer ? [started] : started.servers);
  describeLockBackend('zookeeper', () => fixtureOn(servers()), AT_ONCE);
});
