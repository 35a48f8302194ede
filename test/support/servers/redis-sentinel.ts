import { pollUntil } from '../timing/poll-until.js';
import { ADMIN, LOCKER, startRedis, type RedisProgram, type RedisServer } from './redis-server.js';
import { SentinelServer } from './sentinel-server.js';
import { stopOnFailure, startTogether, stopAll } from './start-together.js';

/**
 * The time after which each Sentinel considers the master down during `failOver()`. The third Sentinel waits longer, so
 * that it votes for another one before it becomes a candidate. That makes split votes rare.
 */
const DOWN_AFTER_MS = [500, 500, 1_000];
/** Redis's default. It applies at all other times, so that a busy machine causes no failover. */
const DEFAULT_DOWN_AFTER_MS = 30_000;

const MASTER_NAME = 'locks';

const SETTINGS = {
  masterauth: ADMIN.password,
  // By default, a master waits for more replicas before it starts to sync the first one.
  'repl-diskless-sync-delay': '0',
};

export interface DeploymentOptions {
  /** Default: 1. */
  readonly replicas?: number;
  /** Whether the Sentinels announce the servers as `localhost` instead of by their IP address. */
  readonly announcesHostnames?: boolean;
  readonly program?: RedisProgram;
}

/** A master and its replicas, monitored by three Sentinels with a quorum of two. */
export class RedisSentinel {
  readonly masterName = MASTER_NAME;

  private constructor(
    readonly servers: readonly RedisServer[],
    readonly sentinels: readonly SentinelServer[],
  ) {}

  static async start(options: DeploymentOptions = {}): Promise<RedisSentinel> {
    const { replicas = 1, announcesHostnames = false, program } = options;
    const host = announcesHostnames ? 'localhost' : '127.0.0.1';
    const config = { ...SETTINGS, 'replica-announce-ip': host };
    const master = await startRedis({ config, program });
    const startReplica = (): Promise<RedisServer> =>
      startRedis({ config: { ...config, replicaof: `${host} ${master.port}` }, program });
    const servers = await startTogether([Promise.resolve(master), ...Array.from({ length: replicas }, startReplica)]);
    const sentinels = await stopOnFailure(servers, () =>
      startTogether(DOWN_AFTER_MS.map(() => SentinelServer.start({ program }))),
    );
    return stopOnFailure([...sentinels, ...servers], async () => {
      for (const sentinel of sentinels) {
        for (const name of announcesHostnames ? ['resolve-hostnames', 'announce-hostnames'] : [])
          await sentinel.call('SENTINEL', 'CONFIG', 'SET', name, 'yes');
        await sentinel.watch(MASTER_NAME, { host, port: master.port }, DEFAULT_DOWN_AFTER_MS);
      }
      const deployment = new RedisSentinel(servers, sentinels);
      await deployment.untilReady();
      return deployment;
    });
  }

  /** The URL for the least-privileged user, which exists on both the master and the replica. */
  get url(): string {
    const hosts = this.sentinels.map(({ host, port }) => `${host}:${port}`).join(',');
    return `redis+sentinel://${LOCKER.username}:${LOCKER.password}@${hosts}/${this.masterName}/0`;
  }

  /** Returns the master on which all Sentinels agree. */
  async master(): Promise<RedisServer> {
    const ports = await Promise.all(this.sentinels.map((sentinel) => sentinel.masterPort(this.masterName)));
    const master = this.servers.find(({ port }) => ports.every((other) => other === port));
    if (master) return master;
    throw new Error(`The Sentinels do not agree on the master: ${ports.join(', ')}.`);
  }

  /**
   * Kills or stops the master, and resolves when all Sentinels report a new one. A killed server becomes a replica when it
   * is restarted. Call `untilReady()` before a second failover.
   */
  async failOver(signal: 'SIGKILL' | 'SIGSTOP' = 'SIGKILL'): Promise<{ killed: RedisServer; master: RedisServer }> {
    const killed = await this.master();
    if (signal === 'SIGKILL') await killed.kill();
    else killed.signal(signal);
    await Promise.all(this.sentinels.map((sentinel, i) => sentinel.setDownAfter(MASTER_NAME, DOWN_AFTER_MS[i]!)));
    await pollUntil('the Sentinels report another master', async () => (await this.master()) !== killed);
    await Promise.all(this.sentinels.map((sentinel) => sentinel.setDownAfter(MASTER_NAME, DEFAULT_DOWN_AFTER_MS)));
    return { killed, master: await this.master() };
  }

  /**
   * Resolves when the replicas are linked to the master, and every Sentinel knows all servers and the other Sentinels.
   */
  async untilReady(): Promise<void> {
    await pollUntil('the replicas are linked to the master, and the Sentinels know the topology', async () => {
      const ready = await Promise.all(this.sentinels.map((sentinel) => this.#knowsTopology(sentinel)));
      // A Sentinel reports what it last saw, so the servers must confirm it.
      return ready.every(Boolean) && (await this.#areReplicasLinked());
    });
  }

  stop(): Promise<void> {
    return stopAll([...this.sentinels, ...this.servers]);
  }

  async #areReplicasLinked(): Promise<boolean> {
    const master = await this.master();
    const replicas = this.servers.filter((server) => server !== master);
    const infos = await Promise.all(
      replicas.map((replica) => replica.administer((redis) => redis.info('replication'))),
    );
    return infos.every((info) => info.includes('master_link_status:up'));
  }

  async #knowsTopology(sentinel: SentinelServer): Promise<boolean> {
    const { master, replicas } = await sentinel.reports(this.masterName);
    const linked = replicas.filter(({ flags, ...link }) => flags === 'slave' && link['master-link-status'] === 'ok');
    const isReplicating = linked.length === this.servers.length - 1;
    const others = Number(master['num-other-sentinels']);
    return isReplicating && master['flags'] === 'master' && others === this.sentinels.length - 1;
  }
}
