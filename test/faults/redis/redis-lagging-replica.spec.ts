import { Locker } from '../../../lib/core/index.js';
import { redis } from '../../../lib/backends/redis/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { ADMIN, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';

/** The master's last writes have not reached the replica that replaces it. */
describe('redis: failover to a lagging replica', () => {
  let master: RedisServer;
  let replica: RedisServer;
  let link: TcpProxy;
  let lockers: Locker[];

  beforeAll(async () => {
    const config = { masterauth: ADMIN.password, 'repl-diskless-sync-delay': '0' };
    master = await startRedis({ config });
    link = await TcpProxy.start(master.url);
    const { hostname, port } = new URL(link.url);
    replica = await startRedis({ config: { ...config, replicaof: `${hostname} ${port}` } });
    lockers = [master, replica].map(({ url }) => new Locker(redis({ url })));
  }, 120_000);

  afterAll(async () => {
    await Promise.all(lockers.map((locker) => locker.close({ drain: 0 })));
    await replica.stop();
    await link.close();
    await master.stop();
  });

  it('F43: two holders can overlap briefly, and the later one has the larger token', async () => {
    const [before, after] = lockers as [Locker, Locker];
    const replicatedToken = await before.using('order', { handOver: false }, ({ token }) => token);
    await pollUntil('the replica has received the first grant and its release', () =>
      replica.administer(async (admin) => {
        const [floor, lock] = [await admin.exists('nestjs-locked:floor{lock:order}'), await admin.exists('lock:order')];
        return floor === 1 && lock === 0;
      }),
    );
    link.blackhole('toClient');
    const lagged = await before.acquire('order');
    expect(lagged.token).toBeGreaterThan(replicatedToken);
    await replica.administer((admin) => admin.replicaof('NO', 'ONE'));
    const next = await after.acquire('order', { wait: 0 });
    // The replica never saw the lagged grant, so a plain counter would issue the same token again.
    lagged.assertHeld();
    expect(next.token).toBeGreaterThan(lagged.token);
  });
});
