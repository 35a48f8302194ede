import { freePorts } from '../free-ports.js';
import { pollUntil } from '../timing/poll-until.js';
import { moveSlot, type HalfMigratedSlot } from './move-slot.js';
import { ADMIN, LOCKER, type RedisConfig, startRedis, type RedisServer } from './redis-server.js';
import { stopOnFailure, startTogether, stopAll } from './start-together.js';

const SLOTS = 16_384;
const MASTERS = 3;

/** The time after which an unresponsive node is considered failed. */
const NODE_TIMEOUT_MS = 1_000;

/** A Redis Cluster without replicas. It has three masters by default. */
export class RedisCluster {
  private constructor(readonly nodes: readonly RedisServer[]) {}

  /** Takes at least two seconds, because a new master waits that long before it serves requests. */
  static async start(masters = MASTERS, config: RedisConfig = {}): Promise<RedisCluster> {
    const busPorts = await freePorts(masters);
    const nodes = await startTogether(
      busPorts.map((busPort) => startRedis({ config: { ...clusterSettings(busPort), ...config } })),
    );
    return stopOnFailure(nodes, async () => {
      await formCluster(nodes, busPorts);
      const cluster = new RedisCluster(nodes);
      await cluster.untilServing();
      return cluster;
    });
  }

  /** The URL for the least-privileged user. */
  get url(): string {
    return this.#url(LOCKER);
  }

  /** The URL for the administrator. */
  get adminUrl(): string {
    return this.#url(ADMIN);
  }

  /** Resolves when every master serves requests. After a restart, that takes two seconds. */
  async untilServing(): Promise<void> {
    await Promise.all(this.nodes.map((node) => untilNodeServes(node, this.nodes.length)));
  }

  getSlot(key: string): Promise<number> {
    return this.#node(0).administer((redis) => redis.cluster('KEYSLOT', key));
  }

  /** Returns the master that serves the slot, according to the first node. */
  async getSlotOwner(slot: number): Promise<RedisServer> {
    const ranges = await this.#node(0).administer((redis) => redis.cluster('SLOTS'));
    const port = ranges.find(([first, last]) => first <= slot && slot <= last)?.[2]?.[1];
    const owner = this.nodes.find((node) => node.port === port);
    if (owner) return owner;
    throw new Error(`No master of this cluster serves slot ${slot}.`);
  }

  /** Moves a slot and its keys to another master. See move-slot.ts. */
  async moveSlot(
    slot: number,
    from: RedisServer,
    to: RedisServer,
    onHalfway?: (half: HalfMigratedSlot) => Promise<void>,
  ): Promise<void> {
    await moveSlot(this.nodes, slot, from, to, onHalfway);
  }

  stop(): Promise<void> {
    return stopAll(this.nodes);
  }

  #node(index: number): RedisServer {
    const node = this.nodes[index];
    if (node) return node;
    throw new RangeError(`This cluster has ${this.nodes.length} masters.`);
  }

  #url({ username, password }: typeof ADMIN | typeof LOCKER): string {
    const hosts = this.nodes.map(({ host, port }) => `${host}:${port}`);
    return `redis+cluster://${username}:${password}@${hosts.join(',')}`;
  }
}

function clusterSettings(busPort: number): Record<string, string> {
  return {
    'cluster-enabled': 'yes',
    'cluster-config-file': 'nodes.conf',
    'cluster-node-timeout': String(NODE_TIMEOUT_MS),
    // The default is the client port + 10,000, which an outgoing connection may already use.
    'cluster-port': String(busPort),
  };
}

/** Assigns each master its slots, and introduces it to the first node. The nodes discover the rest by gossip. */
async function formCluster(nodes: readonly RedisServer[], busPorts: readonly number[]): Promise<void> {
  await Promise.all(
    nodes.map((node, index) =>
      node.administer(async (redis) => {
        const [first, next] = [index, index + 1].map((part) => Math.ceil((part * SLOTS) / nodes.length)) as [
          number,
          number,
        ];
        await redis.call('CLUSTER', 'ADDSLOTSRANGE', first, next - 1);
        await redis.call('CLUSTER', 'MEET', node.host, nodes[0]?.port ?? 0, busPorts[0] ?? 0);
      }),
    ),
  );
}

function untilNodeServes(node: RedisServer, masters: number): Promise<void> {
  return node.administer((redis) =>
    pollUntil(`the cluster serves all slots at port ${node.port}`, async () => {
      const info = await redis.cluster('INFO');
      return info.includes('cluster_state:ok') && info.includes(`cluster_known_nodes:${masters}`);
    }),
  );
}
