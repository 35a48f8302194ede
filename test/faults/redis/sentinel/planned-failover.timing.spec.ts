import { setTimeout as pause } from 'node:timers/promises';
import * as ioredis from 'ioredis';
import { redis, redisQuorum } from '../../../../lib/backends/redis/index.js';
import type { AcquireRequest, Hold } from '../../../../lib/core/index.js';
import type { DeploymentOptions } from '../../../support/servers/redis-sentinel.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { now, periodSince } from '../../../support/timing/period.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { assertInTime, retryOnStall } from '../../../support/timing/retry-on-stall.js';
import { firstInQuickRun, IS_FULL_RUN } from '../../../support/rounds.js';
import { measurePause, SHORT_PAUSE_MS } from '../restore-setup.js';
import { DRIVERS, SentinelFixture } from './sentinel.fixture.js';
import { expectSafeFailover } from './traffic.js';

type Test = (fixture: SentinelFixture) => Promise<void>;

const TIMEOUT_MS = 120_000;
const HOUR_MS = 3_600_000;

function onDeployment(driver: typeof ioredis, options: DeploymentOptions, test: Test): Promise<void> {
  return retryOnStall(() => SentinelFixture.use(driver, options, test));
}

describe.each(firstInQuickRun(DRIVERS))('SENTINEL FAILOVER on %s', (_name, driver) => {
  const run = (options: DeploymentOptions, test: Test) => (): Promise<void> => onDeployment(driver, options, test);

  if (IS_FULL_RUN) {
    it(
      'is safe 2 s after a rolling restart, under a leader that the URL omits, and again when the old master has caught up',
      run({}, async (fixture) => {
        const [first, second, third] = fixture.sentinels;
        const locker = await fixture.connect({ url: fixture.deployment.url.replace(/,[^/]+/, '') });
        await fixture.untilWatched(fixture.sentinels);
        for (const sentinel of fixture.sentinels) await sentinel.restart('kept');
        await pause(2_000);
        await expectSafeFailover(locker, () => fixture.switchOver(third, first));
        await fixture.untilCaughtUp();
        await expectSafeFailover(locker, () => fixture.switchOver(second, first));
        expect(fixture.warnings).toEqual([]);
      }),
      TIMEOUT_MS,
    );
  }

  it(
    "is safe with the user's client, which itself stays on the old master",
    run({}, async (fixture) => {
      const [leader, witness] = fixture.sentinels;
      const locker = await fixture.connect({ client: fixture.createClient() });
      await fixture.untilWatched(fixture.sentinels);
      await expectSafeFailover(locker, () => fixture.switchOver(leader, witness));
      expect(fixture.warnings).toEqual([]);
    }),
    TIMEOUT_MS,
  );

  it(
    'is safe while the Sentinel that ioredis would ask next hangs',
    run({}, async (fixture) => {
      const [first, second, third] = fixture.sentinels;
      const locker = await fixture.connect();
      await fixture.untilWatched(fixture.sentinels);
      second.signal('SIGSTOP');
      await expectSafeFailover(locker, () => fixture.switchOver(third, first));
    }),
    TIMEOUT_MS,
  );

  it(
    'resumes only on the new master if other Sentinels name the old one, with host names, natMap and a custom connector',
    run({ announcesHostnames: true }, async (fixture) => {
      const [leader, witness] = fixture.sentinels;
      const natMap: Record<string, { host: string; port: number }> = {};
      for (const server of fixture.deployment.servers) {
        const { port } = await fixture.proxy(server);
        natMap[`localhost:${server.port}`] = { host: 'localhost', port };
      }
      const stale = await fixture.startStaleSentinel();
      const sentinels = [stale, await fixture.proxy(stale), await fixture.proxy(stale), leader];
      const Connector = createConnector(driver);
      const locker = await fixture.connect(fixture.through(sentinels, { natMap, Connector, updateSentinels: false }));
      await fixture.untilWatched([leader]);
      await expectSafeFailover(locker, () => fixture.switchOver(leader, witness));
    }),
    TIMEOUT_MS,
  );
});

describe('a failover', () => {
  const run = (options: DeploymentOptions, test: Test) => (): Promise<void> => onDeployment(ioredis, options, test);

  it(
    'is safe with two replicas and minReplicas, if only the leader is watched',
    run({ replicas: 2, announcesHostnames: true }, async (fixture) => {
      const [leader, witness] = fixture.sentinels;
      const options = fixture.through([leader], { updateSentinels: false });
      const locker = await fixture.connect(options);
      const replicated = await fixture.connect({ ...options, minReplicas: 1 });
      await replicated.using('before', () => undefined);
      await fixture.untilWatched([leader], 2);
      await expectSafeFailover(locker, () => fixture.switchOver(leader, witness));

      const master = await fixture.deployment.master();
      await pollUntil('the other replica follows the new master', async () => {
        return (await master.administer((admin) => admin.info('replication'))).includes('state=online');
      });
      await fixture.expectLocksOn(master, replicated);
    }),
    TIMEOUT_MS,
  );

  it(
    'is safe for a node of a quorum whose vote decides',
    run({}, async (fixture) => {
      const [leader, witness] = fixture.sentinels;
      const others = await Promise.all([startRedis(), startRedis()]);
      for (const server of others) fixture.onEnd(() => server.stop());
      const targets = [fixture.deployment, ...others].map(({ url }) => ({ url }));
      const locker = await fixture.connectBackend(redisQuorum(targets));
      await fixture.untilWatched(fixture.sentinels);
      await others[0].kill();
      // A quorum does not wait for a node that is reconnecting.
      await expectSafeFailover(locker, () => fixture.switchOver(leader, witness), { mayFailCalls: true });
    }),
    TIMEOUT_MS,
  );

  it(
    'is safe after CLIENT PAUSE WRITE',
    run({}, async (fixture) => {
      const [leader, witness] = fixture.sentinels;
      const busy = await fixture.connect();
      const idle = await fixture.connect({ client: fixture.createClient() });
      const oldMaster = await fixture.deployment.master();
      const failOver = (): Promise<RedisServer> =>
        oldMaster.administer(async (admin) => {
          await fixture.untilReportsAreOld(leader);
          await admin.call('CLIENT', 'PAUSE', 30_000, 'WRITE');
          const master = await fixture.switchOver(leader, witness);
          await admin.call('REPLICAOF', master.host, master.port);
          await admin.call('CLIENT', 'KILL', 'TYPE', 'normal');
          await admin.call('CLIENT', 'UNPAUSE');
          return master;
        });
      await expectSafeFailover(busy, failOver, { mayFailCalls: true });
      await fixture.expectLocksOn(await fixture.deployment.master(), idle);
    }),
    TIMEOUT_MS,
  );

  it(
    'after a crash does not delay the recovery, even if the leader must first resync another replica',
    run({ replicas: 2 }, async (fixture) => {
      const [leader] = fixture.sentinels;
      const locker = await fixture.connect(fixture.through([leader], { updateSentinels: false }));
      await fixture.untilWatched([leader]);
      await (await fixture.deployment.master()).kill();
      await fixture.switchOver(leader, leader);
      const promotedAt = now();
      // The pause begins when the process reaches the new master.
      expect(await measurePause(locker, 'after')).toBeLessThanOrEqual(SHORT_PAUSE_MS);
      // The driver waits for up to 400 ms between its attempts. The leader announces the switch after 1 s or more.
      assertInTime('The recovery', periodSince(promotedAt), 700);
      await locker.using('after', () => undefined);
    }),
    TIMEOUT_MS,
  );
});

describe('a failover that promotes no replica', () => {
  /** Starts a failover whose replica hangs, and resolves when the process has had time to learn of it. */
  async function startStuckFailover(fixture: SentinelFixture, timeoutMs: number): Promise<void> {
    const { masterName, servers } = fixture.deployment;
    const [leader] = fixture.sentinels;
    await fixture.untilWatched(fixture.sentinels);
    await leader.call('SENTINEL', 'SET', masterName, 'failover-timeout', timeoutMs);
    servers[1]!.signal('SIGSTOP');
    await leader.call('SENTINEL', 'FAILOVER', masterName);
    await pollUntil('the leader awaits the promotion', async () => {
      return (await leader.reports(masterName)).master['failover-state'] === 'wait_promotion';
    });
  }

  it(
    'holds renewals back, never sends one that has failed, and reconnects after 3 s with the lease intact',
    () =>
      onDeployment(ioredis, {}, async (fixture) => {
        const master = await fixture.deployment.master();
        const backend = redis({ url: fixture.deployment.url });
        const lease = await (await fixture.connectBackend(backend)).acquire('kept');
        const hold = (await backend.acquire(createRequest('renewed'))) as Hold;
        const getConnectionId = async (): Promise<string | undefined> =>
          /^id=(\d+) .* user=locker/m.exec(String(await master.administer((admin) => admin.client('LIST'))))?.[1];
        const firstConnectionId = await getConnectionId();

        await startStuckFailover(fixture, 60_000);
        const pausedAt = now();
        await expect(hold.renew?.(HOUR_MS)).rejects.toMatchObject({
          transient: true,
          cause: { message: expect.stringContaining('Failover in progress') },
        });
        await pollUntil('scripts are sent again', async () => (await backend.inspect?.('kept'))?.length === 1);
        const paused = periodSince(pausedAt);

        expect(await master.administer((admin) => admin.pttl('lock:renewed'))).toBeLessThan(HOUR_MS / 2);
        expect(await getConnectionId()).not.toBe(firstConnectionId);
        expect(await lease.release()).toEqual({ released: true });
        assertInTime('The pause', paused, 3_500);
      }),
    TIMEOUT_MS,
  );

  it(
    'ends the pause when the leader gives up',
    () =>
      onDeployment(ioredis, {}, async (fixture) => {
        const locker = await fixture.connect();
        await startStuckFailover(fixture, 500);
        const pausedAt = now();
        await locker.using('order', () => undefined);
        assertInTime('The pause', periodSince(pausedAt), 1_500);
      }),
    TIMEOUT_MS,
  );
});

function createRequest(key: string): AcquireRequest {
  const { signal } = new AbortController();
  return {
    key,
    owner: 'owner',
    leaseMs: 60_000,
    turns: 1,
    mode: 'exclusive',
    mayWait: false,
    signal,
  };
}

/** A connector that finds the master as ioredis does, but offers only the public methods. */
function createConnector({ SentinelConnector }: typeof ioredis): ioredis.RedisOptions['Connector'] {
  return function (options: ioredis.SentinelConnectionOptions) {
    const connector = new SentinelConnector(options);
    return {
      connect: connector.connect.bind(connector),
      check: connector.check.bind(connector),
      disconnect: connector.disconnect.bind(connector),
    };
  } as unknown as ioredis.RedisOptions['Connector'];
}
