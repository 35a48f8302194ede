import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import { type Locker, lockChannels } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { subscribeTo } from '../../support/subscribe-to.js';
import { untilLost } from '../../support/until-lost.js';
import { latency } from '../../support/proxy/toxics.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { containsRequest, countHandshakes } from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';
import { GENEROUS_TIMEOUTS } from '../../support/timing/spec-timeouts.js';

/** Outlasts a stall. With a longer session, the client also waits longer before it tries another handshake. */
const SESSION_MS = 10_000;
/** For the tests that wait for the end of a session or a handshake. */
const SHORT_SESSION_MS = 1_500;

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
    fixture.timeouts = GENEROUS_TIMEOUTS;
    proxy = await fixture.proxy();
    locker = fixture.locker(proxy.url);
  });
  afterAll(() => fixture.stop());

  const createShortSessionLocker = () => fixture.locker(proxy.url.replace(`${SESSION_MS}ms`, `${SHORT_SESSION_MS}ms`));

  it('F20: marks a lease suspect as soon as the connection is cut, and held again after a reply in the same session', async () => {
    const lease = await locker.acquire(key);
    const suspected = new Promise((resolve) => subscribeTo(lockChannels.suspect, resolve));
    proxy.cut();
    await suspected;
    await pollUntil('the lease is held again', () => Promise.resolve(lease.state === 'held'));
    expect(lease.signal.aborted).toBe(false);
    expect(await fixture.queue(key)).toHaveLength(1);
    expect(await lease.release()).toEqual({ released: true });
  });

  it('queues a waiter again when its session expires, and grants it the key', async () => {
    const holder = await fixture.locker().acquire(key);
    const waiting = createShortSessionLocker().acquire(key, { wait: '30s' });
    await fixture.untilQueued(key, 2);
    const [, waiterNode] = await fixture.queue(key);
    proxy.blackhole('both');
    await pollUntil(
      'the server has expired the session',
      async () => !(await fixture.queue(key)).includes(waiterNode as string),
    );
    await proxy.heal();
    await fixture.untilQueued(key, 2);
    await holder.release();
    const lease = await waiting;
    expect(lease.token).toBeGreaterThan(holder.token);
    expect(await lease.release()).toEqual({ released: true });
    expect(await fixture.queue(key)).toEqual([]);
  }, 30_000);

  it('F53: when an administrator deletes their nodes, notifies the holder immediately and queues the waiter again', async () => {
    const lease = await locker.acquire(key);
    const loss = untilLost(lease);
    // The holder starts to watch its node at the next heartbeat.
    await pollUntil('the node is watched', async () => (await fixture.watches()) > 0);
    const waiting = fixture.locker().acquire(key, { wait: '10s' });
    await fixture.untilQueued(key, 2);
    const [held, waiterNode] = await fixture.queue(key);
    // Outlasts the time for which the waiter trusts its last listing of the queue.
    await pause(100);
    await fixture.admin.remove(waiterNode as string);
    await fixture.admin.remove(held as string);
    expect(await loss).toMatchObject({ code: 'LOCK_LOST', reason: 'taken' });
    const next = await waiting;
    expect(next.token).toBeGreaterThan(lease.token);
    expect(await lease.release()).toMatchObject({ released: false });
    expect(await next.release()).toEqual({ released: true });
  });

  it('does not grant the key to a waiter when the holder’s node is written to, as in a Curator revocation', async () => {
    const lease = await locker.acquire(key);
    const waiting = fixture.locker().acquire(key, { wait: '1s' });
    await fixture.untilQueued(key, 2);
    const [held] = await fixture.queue(key);
    for (let i = 0; i < 5; i++) await fixture.admin.write(held as string, '__REVOKE__');
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
    expect(lease.state).toBe('held');
    await lease.release();
  });

  it('requires a write as heartbeat: successful reads do not keep a lease alive', async () => {
    const lease = await createShortSessionLocker().acquire(key);
    proxy.filter((direction, chunk) =>
      direction === 'toServer' && containsRequest(chunk, 'setData') ? undefined : chunk,
    );
    expect(await untilLost(lease)).toMatchObject({ code: 'LOCK_LOST' });
  });

  it('authenticates again when it resumes a session with credentials', async () => {
    const urlWithCredentials = proxy.url.replace('//', '//shop:canary@').replace('?', `/secured-${key}?`);
    const secured = fixture.locker(urlWithCredentials);
    const lease = await secured.acquire(key);
    proxy.cut();
    for (let i = 0; i < 3; i++) await secured.using(`${key}-${String(i)}`, { wait: '5s' }, () => Promise.resolve());
    expect(await lease.release()).toEqual({ released: true });
  });

  it('reconnects with one handshake while waiting for many keys, and then acquires them all', async () => {
    const holder = fixture.locker();
    const keys = Array.from({ length: 500 }, (_, i) => `${key}-${String(i)}`);
    const held = await Promise.all(keys.map((name) => holder.acquire(name)));
    const waiting = Promise.all(keys.map((name) => locker.acquire(name, { wait: '30s' })));
    for (const name of keys) await fixture.untilQueued(name, 2);
    const handshakes = countHandshakes(proxy);
    proxy.cut();
    await Promise.all(held.map((lease) => lease.release()));
    await Promise.all((await waiting).map((lease) => lease.release()));
    expect(handshakes()).toBe(1);
  }, 60_000);

  it('allows more time for the first handshake than for resuming a session', async () => {
    await fixture.locker().using(key, () => Promise.resolve());
    // The time for the first handshake grows with the operation timeout.
    fixture.timeouts = {};
    const slow = proxy.add(latency({ latencyMs: 90 }));
    const lease = await createShortSessionLocker().acquire(key, { wait: '5s' });
    slow.remove();
    expect(await lease.release()).toEqual({ released: true });
  });

  describe('a server that accepts connections and never replies', () => {
    let silent: Server;
    let port: number;

    beforeEach(async () => {
      // These tests wait for the default timeouts.
      fixture.timeouts = {};
      silent = createServer(() => undefined);
      await once(silent.listen(0, '127.0.0.1'), 'listening');
      ({ port } = silent.address() as { port: number });
    });
    afterEach(() => void silent.close());

    it('is skipped in favour of another server of the ensemble', async () => {
      for (let i = 0; i < 4; i++) {
        const url = `zookeeper://127.0.0.1:${String(port)},${fixture.server.address}?session=${String(SHORT_SESSION_MS)}ms`;
        const lease = await fixture.locker(url).acquire(`${key}-${String(i)}`);
        expect(await lease.release()).toEqual({ released: true });
      }
    });

    it('is reported with its address and the cause once its port is closed', async () => {
      silent.close();
      const url = `zookeeper://user:canary@127.0.0.1:${String(port)}`;
      const error: unknown = await fixture
        .locker(url)
        .tryAcquire(key)
        .catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ code: 'LOCK_BACKEND', transient: true });
      expect(error).toMatchObject({ cause: { message: `connect ECONNREFUSED 127.0.0.1:${String(port)}` } });
      expect(inspect(error, { depth: 9, showHidden: true })).not.toContain('canary');
    });

    it('is reported as unreachable within the operation timeout if it is the only server', async () => {
      const singleServerLocker = fixture.locker(`zookeeper://user:canary@127.0.0.1:${String(port)}`);
      const error: unknown = await singleServerLocker.tryAcquire(key).catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ code: 'LOCK_BACKEND', transient: true });
      expect((error as Error).message).not.toContain('canary');
    });
  });
});
