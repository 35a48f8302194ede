import * as ioredis from 'ioredis';
import * as ioredis5 from 'ioredis-5';
import type { Ioredis } from '../../../../lib/backends/redis/client/client.source.js';
import { openRedis, type RedisLockOptions } from '../../../../lib/backends/redis/redis.options.js';
import { type LockBackend, Locker } from '../../../../lib/core/index.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { type DeploymentOptions, RedisSentinel } from '../../../support/servers/redis-sentinel.js';
import { LOCKER, type RedisConfig, type RedisServer } from '../../../support/servers/redis-server.js';
import { SentinelServer } from '../../../support/servers/sentinel-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

export const DRIVERS = [
  ['ioredis 5', ioredis5 as unknown as typeof ioredis],
  ['ioredis 6', ioredis],
] as const;

interface Address {
  readonly host: string;
  readonly port: number;
}

/** A Sentinel deployment with the timing of production, and the clients of one test. */
export class SentinelFixture {
  /** The warnings of all backends. */
  readonly warnings: string[] = [];
  readonly #cleanups: (() => unknown)[] = [];

  private constructor(
    readonly deployment: RedisSentinel,
    private readonly driver: Ioredis,
  ) {}

  /** Runs a test on a new deployment. */
  static async use(
    driver: Ioredis,
    options: DeploymentOptions,
    test: (fixture: SentinelFixture) => Promise<void>,
  ): Promise<void> {
    const fixture = new SentinelFixture(await RedisSentinel.start(options), driver);
    try {
      await fixture.untilCaughtUp();
      await test(fixture);
    } finally {
      await fixture.#stop();
    }
  }

  get sentinels(): [SentinelServer, SentinelServer, SentinelServer] {
    return this.deployment.sentinels as [SentinelServer, SentinelServer, SentinelServer];
  }

  /** Returns the options of a backend that is given these Sentinels. */
  through(sentinels: readonly Address[], options: ioredis.RedisOptions = {}): RedisLockOptions {
    const addresses = sentinels.map(({ host, port }) => ({ host, port }));
    return { connection: { ...LOCKER, name: this.deployment.masterName, sentinels: addresses, ...options } };
  }

  /** Creates a client as an application would, with the defaults of ioredis. */
  createClient(): ioredis.Redis {
    const sentinels = this.sentinels.map(({ host, port }) => ({ host, port }));
    const client = new this.driver.Redis({ ...LOCKER, name: this.deployment.masterName, sentinels });
    // The driver reports an error whenever it starts again with the first Sentinel.
    client.on('error', () => undefined);
    this.onEnd(() => client.disconnect());
    return client;
  }

  /** Creates a Locker with its own backend, as another instance would have, and connects it. */
  connect(options: RedisLockOptions = { url: this.deployment.url }): Promise<Locker> {
    return this.connectBackend(openRedis({ ...options, onWarning: (text) => this.warnings.push(text) }, this.driver));
  }

  async connectBackend(backend: LockBackend): Promise<Locker> {
    const locker = new Locker(backend);
    this.onEnd(() => locker.close({ drain: 0 }));
    await locker.ping();
    return locker;
  }

  async proxy({ host, port }: Address): Promise<Address & { proxy: TcpProxy }> {
    const proxy = await TcpProxy.start(`redis://${host}:${port}`);
    this.onEnd(() => proxy.close());
    return { host: '127.0.0.1', port: Number(new URL(proxy.url).port), proxy };
  }

  /** Starts a Sentinel that names the current master for ever, because the servers reject its password. */
  async startStaleSentinel(config: RedisConfig = {}): Promise<SentinelServer> {
    const { host, port } = await this.deployment.master();
    const sentinel = await SentinelServer.start({ config });
    this.onEnd(() => sentinel.stop());
    await sentinel.call('SENTINEL', 'MONITOR', this.deployment.masterName, host, port, 2);
    return sentinel;
  }

  onEnd(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  untilWatched(sentinels: readonly SentinelServer[], subscribers = 1): Promise<void> {
    return pollUntil(`each Sentinel has ${subscribers} subscribers`, async () => {
      const counts = await Promise.all(sentinels.map((sentinel) => sentinel.countSubscribers()));
      return counts.every((count) => count === subscribers);
    });
  }

  /** Resolves when every other server is a replica that acknowledges the master's writes. */
  async untilCaughtUp(): Promise<void> {
    const { deployment } = this;
    for (const sentinel of this.sentinels) await sentinel.useFastTiming();
    await deployment.untilReady();
    const master = await deployment.master();
    const replicas = deployment.servers.length - 1;
    await master.administer(async (admin) => {
      await admin.incr('caught-up');
      expect(await admin.wait(replicas, 20_000)).toBe(replicas);
    });
    for (const sentinel of this.sentinels) await sentinel.useDefaultTiming(deployment.masterName);
  }

  /** A leader with a fresh report on the replica notices its promotion sooner than it would in production. */
  untilReportsAreOld(leader: SentinelServer): Promise<void> {
    return pollUntil('the reports on the replicas are a second old', async () => {
      const { replicas } = await leader.reports(this.deployment.masterName);
      return replicas.every((replica) => Number(replica['info-refresh']) > 1_000);
    });
  }

  async expectLocksOn(server: RedisServer, locker: Locker): Promise<void> {
    const stored = await locker.using('probe', () => server.administer((admin) => admin.exists('lock:probe')));
    expect(stored).toBe(1);
  }

  /** Asks `leader` for a failover, and returns the new master once `witness` names it. */
  async switchOver(leader: SentinelServer, witness: SentinelServer, ...args: string[]): Promise<RedisServer> {
    const { masterName, servers } = this.deployment;
    const oldPort = await witness.masterPort(masterName);
    await this.untilReportsAreOld(leader);
    await leader.call('SENTINEL', 'FAILOVER', masterName, ...args);
    await pollUntil('the Sentinel names a new master', async () => (await witness.masterPort(masterName)) !== oldPort);
    const newPort = await witness.masterPort(masterName);
    return servers.find(({ port }) => port === newPort)!;
  }

  async #stop(): Promise<void> {
    try {
      for (const cleanup of this.#cleanups.reverse()) await cleanup();
    } finally {
      await this.deployment.stop();
    }
  }
}
