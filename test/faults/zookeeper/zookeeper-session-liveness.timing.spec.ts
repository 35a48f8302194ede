import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilLost } from '../../support/until-lost.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { containsRequest, overrideSessionTimeout } from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';

const SESSION_MS = 3_000;
/** The server's tick time. */
const TICK_MS = 200;

describe('zookeeper: proof that a session is alive', () => {
  let fixture: ZookeeperFixture;
  let proxy: TcpProxy;
  let key: string;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(SESSION_MS);
  }, 120_000);
  beforeEach(async () => {
    key = randomUUID();
    proxy = await fixture.proxy();
  });
  afterAll(() => fixture.stop());

  it('adopts a shorter session timeout that the server sets on reconnect, and warns about it', async () => {
    const warnings: string[] = [];
    const backend = fixture.open({ url: proxy.url, onWarning: (warning) => warnings.push(warning) });
    const lease = await new Locker(backend).acquire(key);
    const shorterMs = SESSION_MS / 3;
    overrideSessionTimeout(proxy, shorterMs);
    proxy.cut();
    await pollUntil('the lease is held again', () => Promise.resolve(warnings.length > 0 && lease.state === 'held'));
    expect(warnings).toEqual([
      expect.stringContaining(`a session timeout of ${shorterMs} ms instead of ${SESSION_MS} ms`),
    ]);
    expect(lease.remainingMs).toBeLessThanOrEqual((shorterMs * 2) / 3);
    const { result, delayMs } = await withSchedulerDelay(async () => {
      const since = performance.now();
      proxy.blackhole('both');
      await untilLost(lease);
      return performance.now() - since;
    });
    expect(result).toBeLessThan((shorterMs * 2) / 3 + delayMs);
  });

  it('lets a session expire if it cannot be closed, without keeping it alive through the attempts', async () => {
    const lease = await fixture.locker(proxy.url).acquire(key);
    const [ownNode] = await fixture.queue(key);
    proxy.blackhole('toClient');
    await untilLost(lease);
    // Waits until the client has given up the session.
    await pause(SESSION_MS / 10);
    await proxy.heal();
    let attempts = 0;
    proxy.filter((direction, chunk) => {
      if (direction === 'toClient' || !containsRequest(chunk, 'closeSession')) return chunk;
      attempts++;
      return undefined;
    });
    const { result, delayMs } = await withSchedulerDelay(async () => {
      const since = performance.now();
      await pollUntil('the node is deleted', async () => !(await fixture.queue(key)).includes(ownNode as string));
      return performance.now() - since;
    });
    expect(attempts).toBeGreaterThan(0);
    expect(result).toBeLessThan(SESSION_MS * (1 / 3 + 1) + 2 * TICK_MS + 5 * delayMs);
  }, 30_000);
});
