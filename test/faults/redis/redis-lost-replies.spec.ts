import { setTimeout as pause } from 'node:timers/promises';
import { randomUUID } from 'node:crypto';
import { redis } from '../../../lib/backends/redis/index.js';
import { type Lease, LockBackendError, type Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';

const OPTIONS = { lease: 3_000, wait: 5_000 };

/** F22-F24: the server runs the command, but the connection breaks before the reply arrives. */
describe('redis: lost replies', () => {
  let fixture: RedisFixture;
  let proxy: TcpProxy;
  let locker: Locker;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
    proxy = await fixture.proxy();
    locker = fixture.locker(proxy.url);
    await ensureConnected(locker);
  }, 120_000);

  afterEach(() => fixture.stop());

  /** Drops the reply to the next operation with this name. No key, channel or owner contains such a name. */
  const loseReplyTo = (operation: string): Promise<Buffer> =>
    proxy.dropNextReply((request) => request.includes(operation));

  it.each([5_000, 0])('acquire, with a wait of %d ms: grants once, with the tokens of the lost reply', async (wait) => {
    const lost = loseReplyTo('acquire');
    const lease = await locker.acquire('order', { ...OPTIONS, wait });
    expect(String(await lost)).toContain(`${lease.token}.`);
    lease.assertHeld();
    expect(await fixture.getToken('order')).toBe(lease.token);
    expect(await lease.release()).toEqual({ released: true });
    expect(await fixture.leftoverKeys()).toEqual([]);
  });

  it('acquire, with the connection down until core gives up: frees the key soon after it is back', async () => {
    const lost = loseReplyTo('acquire').then(() => proxy.refuse());
    const acquiring = locker.acquire('order', { lease: 60_000, wait: 0 });
    await expect(acquiring).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    await lost;
    // Outlasts one attempt to abandon the grant.
    await pause(2_000);
    expect(await fixture.admin.exists('lock:order')).toBe(1);
    await proxy.heal();
    await pollUntil('the key is free', async () => (await fixture.admin.exists('lock:order')) === 0);
    const next = await locker.acquire('order', { ...OPTIONS, wait: 0 });
    expect(await next.release()).toEqual({ released: true });
  });

  it('acquire, resent by the driver long after the caller gave up: frees the key', async () => {
    // BullMQ requires this setting: commands wait indefinitely for a connection.
    const backend = redis({ url: proxy.url, connection: { maxRetriesPerRequest: null } });
    await backend.ping();
    const lost = loseReplyTo('acquire').then(() => proxy.refuse());
    const request = {
      key: 'order',
      owner: randomUUID(),
      leaseMs: 60_000,
      turns: 1,
      mode: 'exclusive',
      mayWait: false,
    } as const;
    await expect(backend.acquire({ ...request, signal: new AbortController().signal })).rejects.toThrow(
      LockBackendError,
    );
    await lost;
    await expect(backend.abandon(request.key, request.owner)).rejects.toThrow(LockBackendError);
    await proxy.heal();
    await pollUntil('the key is free', async () => (await fixture.admin.exists('lock:order')) === 0);
    await backend.close!();
  });

  it('release: reports success, and does not affect the next holder', async () => {
    const lease = await locker.acquire('order', OPTIONS);
    const lost = loseReplyTo('release');
    const next = fixture.locker().acquire('order', OPTIONS);
    await fixture.untilQueued('order', 1);
    const released = lease.release();
    await lost;
    const held = await next;
    expect(await released).toEqual({ released: true });
    held.assertHeld();
    expect(await fixture.getToken('order')).toBe(held.token);
    expect(await held.release()).toEqual({ released: true });
  });

  it('release after a callback: returns the result of the callback', async () => {
    const lost = loseReplyTo('release');
    await expect(locker.using('order', OPTIONS, () => 'done')).resolves.toBe('done');
    await lost;
    expect(await fixture.leftoverKeys()).toEqual([]);
  });

  it('release, batched with the request to queue again: serves each caller once, in order', async () => {
    const other = fixture.locker();
    const turns: string[] = [];
    const takeTurn = (client: Locker, name: string): Promise<unknown> =>
      client.using('order', { ...OPTIONS, handOver: false }, (lease: Lease) => {
        lease.assertHeld();
        turns.push(name);
      });
    const first = await locker.acquire('order', OPTIONS);
    const all = [takeTurn(other, 'theirs')];
    await fixture.untilQueued('order', 1);
    all.push(takeTurn(locker, 'ours'), takeTurn(locker, 'ours'));
    const lost = loseReplyTo('release');
    const released = first.release();
    await lost;
    expect(await released).toEqual({ released: true });
    await Promise.all(all);
    expect(turns).toEqual(['theirs', 'ours', 'ours']);
    expect(await fixture.leftoverKeys()).toEqual([]);
  });

  it('leave: leaves no queue entry behind', async () => {
    const lease = await fixture.locker().acquire('order', OPTIONS);
    const controller = new AbortController();
    const waiting = locker.acquire('order', { ...OPTIONS, signal: controller.signal });
    await fixture.untilQueued('order', 1);
    const lost = loseReplyTo('leave');
    controller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await lost;
    await lease.release();
    expect(await fixture.leftoverKeys()).toEqual([]);
  });

  it('renew: keeps the lease held', async () => {
    const lease = await locker.acquire('order', OPTIONS);
    await loseReplyTo('renew');
    const { token } = lease;
    await loseReplyTo('renew');
    lease.assertHeld();
    expect(await fixture.getToken('order')).toBe(token);
    expect(await lease.release()).toEqual({ released: true });
  });
});
