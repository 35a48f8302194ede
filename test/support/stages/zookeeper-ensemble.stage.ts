import { zookeeper } from '../../../lib/backends/zookeeper/index.js';
import type { Locker } from '../../../lib/core/index.js';
import { ServerFixture } from './stage.js';
import { ZookeeperAdmin } from '../clients/zookeeper-admin.js';
import { ZookeeperEnsemble } from '../servers/zookeeper-ensemble.js';
import type { ZookeeperServer } from '../servers/zookeeper-server.js';

/** A ZooKeeper ensemble, its lock clients, and direct access to the stored state. */
export class EnsembleFixture extends ServerFixture {
  private constructor(
    readonly ensemble: ZookeeperEnsemble,
    private readonly sessionMs: number,
  ) {
    super(`${ensemble.url}?session=${sessionMs}ms`);
  }

  static async start(sessionMs: number, options?: { partitionable: boolean }): Promise<EnsembleFixture> {
    return new EnsembleFixture(await ZookeeperEnsemble.start(options), sessionMs);
  }

  /** Creates a Locker, optionally with only some of the servers or with another session timeout. */
  locker(options: { servers?: readonly ZookeeperServer[]; sessionMs?: number } = {}): Locker {
    const { servers = this.ensemble.servers, sessionMs = this.sessionMs } = options;
    const hosts = servers.map(({ address }) => address).join(',');
    return this.createLocker(zookeeper({ url: `zookeeper://${hosts}?session=${sessionMs}ms` }));
  }

  /** Counts the nodes in the key's queue, as reported by the first server that is serving requests. */
  async queueLength(key: string): Promise<number> {
    for (const server of this.ensemble.servers) {
      if ((await server.mode()) === undefined) continue;
      const admin = await ZookeeperAdmin.connect(server.address);
      try {
        return (await admin.children(`/locks/${key}`)).length;
      } finally {
        await admin.close();
      }
    }
    throw new Error('No ZooKeeper server is serving requests.');
  }

  /** Closes all clients, heals the links, and waits until all servers serve requests again. */
  async restore(): Promise<void> {
    await this.closeClients();
    await this.ensemble.heal();
    await this.ensemble.untilAllServing();
  }

  async stop(): Promise<void> {
    await this.closeClients();
    await this.ensemble.stop();
  }
}
