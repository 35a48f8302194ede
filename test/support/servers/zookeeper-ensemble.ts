import { freePorts } from '../free-ports.js';
import { TcpProxy } from '../proxy/tcp-proxy.js';
import { latency } from '../proxy/toxics.js';
import { pollUntil } from '../timing/poll-until.js';
import { startTogether, stopAll } from './start-together.js';
import type { ZookeeperConfig } from './zookeeper-definition.js';
import { ZookeeperServer } from './zookeeper-server.js';

const MEMBERS = [1, 2, 3] as const;
type Member = (typeof MEMBERS)[number];

/** The number of ticks that a follower may take to sync with the leader initially, and to reply to it. */
export const RELAXED_LIMITS = { initLimit: '25', syncLimit: '15' };
/** For partition tests, in which a leader must notice quickly that it has lost its followers. */
const STRICT_LIMITS = { initLimit: '5', syncLimit: '5' };

/** Longer than a leader takes to give up on unresponsive followers. */
const BLACKHOLE_MS = 1_500;

const PAIRS = MEMBERS.flatMap((from) => MEMBERS.filter((to) => to !== from).map((to) => ({ from, to })));

/** The proxies through which one member reaches another. */
interface Link {
  readonly from: Member;
  readonly to: Member;
  readonly proxies: readonly TcpProxy[];
}

/** An ensemble of three ZooKeeper servers. Optionally, the links between them can be cut. */
export class ZookeeperEnsemble {
  #blackholeTimer: NodeJS.Timeout | undefined;

  private constructor(
    readonly servers: readonly ZookeeperServer[],
    private readonly links: readonly Link[],
  ) {}

  /**
   * @param partitionable whether members can be isolated from each other. Each election then takes up to a second
   * longer.
   * @param configs additional settings, one entry for each member
   */
  static async start({
    partitionable = false,
    configs = [] as readonly ZookeeperConfig[],
  } = {}): Promise<ZookeeperEnsemble> {
    const ports = await freePorts(2 * MEMBERS.length);
    const getPorts = (member: Member) => ports.slice(2 * (member - 1), 2 * member);
    const pairs = partitionable ? PAIRS : [];
    const links = await Promise.all(
      pairs.map(async ({ from, to }) => ({
        ...{ from, to },
        proxies: await Promise.all(getPorts(to).map((port) => TcpProxy.start(`tcp://127.0.0.1:${port}`))),
      })),
    );
    const getAddress = (from: Member, to: Member): string => {
      const link = links.find((known) => known.from === from && known.to === to);
      const linkPorts = link ? link.proxies.map(({ url }) => new URL(url).port) : getPorts(to);
      return `127.0.0.1:${linkPorts.join(':')}`;
    };
    const start = (member: Member): Promise<ZookeeperServer> => {
      const members = Object.fromEntries(MEMBERS.map((to) => [`server.${String(to)}`, getAddress(member, to)]));
      const limits = partitionable ? STRICT_LIMITS : RELAXED_LIMITS;
      return ZookeeperServer.start({ ...limits, ...members, ...configs[member - 1] }, member);
    };
    const ensemble = new ZookeeperEnsemble(await startTogether(MEMBERS.map(start)), links);
    await ensemble.untilAllServing();
    return ensemble;
  }

  get url(): string {
    return `zookeeper://${this.servers.map(({ address }) => address).join(',')}`;
  }

  /** Waits until a leader is elected, and returns it. */
  async leader(): Promise<ZookeeperServer> {
    await pollUntil('a leader is elected', async () => (await this.#modes()).includes('leader'));
    return this.servers[(await this.#modes()).indexOf('leader')] ?? (await this.leader());
  }

  async follower(): Promise<ZookeeperServer> {
    const modes = await this.#modes();
    return this.servers[modes.indexOf('follower')] ?? (await this.follower());
  }

  /** Resolves when all servers serve requests. */
  async untilAllServing(): Promise<void> {
    await pollUntil('all servers serve requests', async () =>
      (await this.#modes()).every((mode) => mode !== undefined),
    );
  }

  #modes(): Promise<(string | undefined)[]> {
    return Promise.all(this.servers.map((server) => server.mode()));
  }

  /**
   * Isolates a member from the others. Clients can still reach it. At first, traffic is silently blocked, so an
   * isolated leader believes for a while that it still leads. Then connections are reset and refused, because with
   * silent connections the others can take longer than any session timeout to elect a new leader.
   */
  isolate(server: ZookeeperServer): void {
    const member = this.servers.indexOf(server) + 1;
    const affected = this.links
      .filter(({ from, to }) => from === member || to === member)
      .flatMap(({ proxies }) => proxies);
    for (const proxy of affected) proxy.blackhole('both');
    this.#blackholeTimer = setTimeout(() => {
      for (const proxy of affected) {
        proxy.refuse();
        proxy.cut();
      }
    }, BLACKHOLE_MS);
  }

  /** Delays everything that a follower receives from the other members. */
  delay(follower: ZookeeperServer, latencyMs: number): void {
    const member = this.servers.indexOf(follower) + 1;
    const affected = this.links.filter(({ from }) => from === member).flatMap(({ proxies }) => proxies);
    for (const proxy of affected) proxy.add(latency({ latencyMs }), 'toClient');
  }

  async heal(): Promise<void> {
    clearTimeout(this.#blackholeTimer);
    await Promise.all(this.links.flatMap(({ proxies }) => proxies.map((proxy) => proxy.heal())));
  }

  async stop(): Promise<void> {
    clearTimeout(this.#blackholeTimer);
    await stopAll(this.servers);
    await Promise.all(this.links.flatMap(({ proxies }) => proxies.map((proxy) => proxy.close())));
  }
}
