import { randomUUID } from 'node:crypto';
import { type Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilLost } from '../../support/until-lost.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';

const SESSION_MS = 1_500;

describe('zookeeper: the session', () => {
  let fixture: ZookeeperFixture;
  let proxy: TcpProxy;
  let locker: Locker;
  let key: string;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(SESSION_MS);
  }, 120_000);
  beforeEach(async () => {
    key = randomUUID();
    proxy = await fixture.proxy();
    locker = fixture.locker(proxy.url);
  });
  afterAll(() => fixture.stop());

  it('keeps a lease suspect while no server replies, and loses it before the session can expire', async () => {
    const lease = await locker.acquire(key);
    const since = performance.now();
    proxy.refuse();
    proxy.cut();
    await pollUntil('the lease is suspect', () => Promise.resolve(lease.state === 'suspect'));
    expect(await untilLost(lease)).toMatchObject({ code: 'LOCK_LOST' });
    expect(performance.now() - since).toBeLessThan(SESSION_MS);
    expect(await fixture.queue(key)).toHaveLength(1);
    await proxy.heal();
    const [next] = await Promise.all([locker.acquire(key, { wait: '10s' })]);
    expect(next.token).toBeGreaterThan(lease.token);
    await next.release();
  });

  it('deletes the node of a lease that was lost with its session, before the server expires the session', async () => {
    const lease = await locker.acquire(key);
    const [ownNode] = await fixture.queue(key);
    proxy.blackhole('toClient');
    await untilLost(lease);
    await proxy.heal();
    const { result, delayMs } = await withSchedulerDelay(async () => {
      const since = performance.now();
      await pollUntil('the node is deleted', async () => !(await fixture.queue(key)).includes(ownNode as string));
      return performance.now() - since;
    });
    // The server would need the remaining third of the session timeout, plus one tick.
    expect(result).toBeLessThan(SESSION_MS / 3 + 5 * delayMs);
  });
});
