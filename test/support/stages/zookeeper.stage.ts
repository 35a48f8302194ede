import { zookeeper, type ZookeeperLockOptions } from '../../../lib/backends/zookeeper/index.js';
import type { LockBackend, Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../timing/ask-until.js';
import { ServerFixture } from './stage.js';
import { ZookeeperAdmin } from '../clients/zookeeper-admin.js';
import { sendFourLetterCommand, type ZookeeperConfig } from '../servers/zookeeper-kind.js';
import { ZookeeperServer } from '../servers/zookeeper-server.js';

/** A ZooKeeper server, its lock clients, and an admin client for inspecting the stored state. */
export class ZookeeperFixture extends ServerFixture {
  readonly #opened: LockBackend[] = [];

  private constructor(
    readonly server: ZookeeperServer,
    readonly admin: ZookeeperAdmin,
    readonly sessionMs: number,
  ) {
    super(`${server.url}?session=${sessionMs}ms`);
  }

  /** @param sessionMs the session timeout of the lock clients */
  static async start(sessionMs: number, config?: ZookeeperConfig): Promise<ZookeeperFixture> {
    const server = await ZookeeperServer.start(config);
    return new ZookeeperFixture(server, await ZookeeperAdmin.connect(server.address), sessionMs);
  }

  get url(): string {
    return `${this.server.url}?session=${this.sessionMs}ms`;
  }

  locker(target: string | ZookeeperLockOptions = this.url): Locker {
    return this.createLocker(zookeeper(typeof target === 'string' ? { url: target } : target));
  }

  /** Creates a backend without a Locker. `stop()` closes it. */
  open(target: string | ZookeeperLockOptions = this.url): LockBackend {
    const backend = zookeeper(typeof target === 'string' ? { url: target } : target);
    this.#opened.push(backend);
    return backend;
  }

  /** Returns the paths of the nodes in the key's queue, in order, including the holder's. */
  async queue(key: string): Promise<string[]> {
    const path = `/locks/${key}`;
    const names = await this.admin.children(path);
    return names.sort((a, b) => a.slice(-10).localeCompare(b.slice(-10))).map((name) => `${path}/${name}`);
  }

  /** Resolves when the key's queue has exactly `length` nodes, including the holder's. */
  untilQueued(key: string, length: number): Promise<void> {
    return pollUntil(`the queue of ${key} has ${length} nodes`, async () => (await this.queue(key)).length === length);
  }

  /** Returns the paths of the lock nodes of all keys. */
  async lockNodes(): Promise<string[]> {
    return (await this.admin.tree('/locks')).filter((path) => path.includes('-lock-'));
  }

  /** Counts the sessions that own ephemeral nodes. */
  async sessions(): Promise<number> {
    return Number(
      /Sessions with Ephemerals \((\d+)\)/.exec(await sendFourLetterCommand(this.server.port, 'dump'))?.[1],
    );
  }

  /** Counts the watches that are registered on the server. */
  async watches(): Promise<number> {
    return Number(/Total watches:(\d+)/.exec(await sendFourLetterCommand(this.server.port, 'wchs'))?.[1]);
  }

  async stop(): Promise<void> {
    await this.closeClients();
    for (const backend of this.#opened.splice(0)) await backend.close?.();
    await this.admin.close();
    await this.server.stop();
  }
}
