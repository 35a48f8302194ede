import { randomUUID } from 'node:crypto';
import { isBusy } from '../../../lib/core/contract/backend.js';
import type { Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilLost } from '../../support/until-lost.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { injectError, containsRequest, createErrorFilter } from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';

const SESSION_MS = 2_000;
const SYSTEM_ERROR = -1;
const NEW_CONFIG_NO_QUORUM = -13;
const NO_NODE = -101;
const SESSION_EXPIRED = -112;
const SESSION_MOVED = -118;
const EPHEMERAL_ON_LOCAL_SESSION = -120;
const REQUEST_TIMEOUT = -122;
const THROTTLED = -127;
const UNKNOWN_CODE = -999;

describe('zookeeper: error replies', () => {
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

  it.each([SESSION_MOVED, EPHEMERAL_ON_LOCAL_SESSION, REQUEST_TIMEOUT, NEW_CONFIG_NO_QUORUM, THROTTLED, UNKNOWN_CODE])(
    'handles error %i, which the driver does not know, like any other error',
    async (code) => {
      const lease = await locker.acquire(`${key}-other`);
      injectError(proxy, 'create', code, { times: code === SESSION_MOVED ? 1 : Infinity });
      const { outcome } = await locker.tryAcquire(key).then(
        () => ({ outcome: 'granted' }),
        (error: unknown) => ({ outcome: (error as { code: string }).code }),
      );
      await proxy.heal();
      // A session that has moved continues on a new connection.
      expect(outcome).toBe(code === SESSION_MOVED ? 'granted' : 'LOCK_BACKEND');
      expect(await lease.release()).toEqual({ released: true });
      await pollUntil(
        'no stray node is left',
        async () => (await fixture.queue(key)).length <= (outcome === 'granted' ? 1 : 0),
      );
    },
  );

  it.each(['getChildren', 'setData', 'remove'] as const)(
    'fails only the %s request that gets an unknown error code',
    async (operation) => {
      const other = await locker.acquire(`${key}-other`);
      const countRejected = injectError(proxy, operation, UNKNOWN_CODE, { times: 1, isApplied: false });
      await locker.using(key, () => Promise.resolve()).catch(() => undefined);
      await pollUntil('the request was rejected', () => Promise.resolve(countRejected() > 0));
      await pollUntil('no node is left', async () => (await fixture.queue(key)).length === 0);
      other.assertHeld();
      expect(await other.release()).toEqual({ released: true });
    },
  );

  it.each([THROTTLED, REQUEST_TIMEOUT, SYSTEM_ERROR])(
    'retries a deletion that fails with the transient error %i until it succeeds',
    async (code) => {
      const lease = await locker.acquire(key);
      const countRejected = injectError(proxy, 'remove', code, { times: 3, isApplied: false });
      expect(await lease.release()).toEqual({ released: true });
      expect(countRejected()).toBe(3);
      expect(await fixture.queue(key)).toEqual([]);
    },
  );

  it('keeps retrying a deletion when the first heartbeat on a new connection is rejected', async () => {
    const lease = await locker.acquire(key);
    const lostReply = proxy.dropNextReply((request) => containsRequest(request, 'remove'));
    const countRejected = injectError(proxy, 'setData', THROTTLED, { times: 1, isApplied: false });
    const released = lease.release();
    await lostReply;
    expect(await released).toEqual({ released: true });
    expect(countRejected()).toBe(1);
  });

  it('does not treat an error that a follower can produce alone as proof that the session is alive', async () => {
    const lease = await locker.acquire(key);
    injectError(proxy, 'setData', THROTTLED, { isApplied: false });
    expect(await untilLost(lease)).toMatchObject({ code: 'LOCK_LOST' });
  });

  it('ends the session on a session-expired error, and continues the acquisition in a new session', async () => {
    const other = await locker.acquire(`${key}-other`);
    injectError(proxy, 'create', SESSION_EXPIRED, { times: 1, isApplied: false });
    const lease = await locker.acquire(key, { wait: '10s' });
    expect(other.signal.aborted).toBe(true);
    expect(await fixture.queue(key)).toHaveLength(1);
    expect(await lease.release()).toEqual({ released: true });
  });

  it.each([
    ['its session ends', SESSION_EXPIRED, true],
    ['the server has no such node', NO_NODE, false],
  ])('tells through isLost that a release has failed because %s', async (_, code, isLost) => {
    const { signal } = new AbortController();
    const owner = { owner: randomUUID(), leaseMs: 10_000, turns: 1, mode: 'exclusive' as const };
    const hold = await fixture.open(proxy.url).acquire({ ...owner, key, signal, mayWait: false });
    if (isBusy(hold)) throw new Error('Expected a grant, but the key is busy.');
    injectError(proxy, 'remove', code, { times: 1 });
    expect(await hold.release({ used: 1 })).toBe(false);
    expect(hold.isLost).toBe(isLost);
  });

  it('recreates a parent node that disappears right after its creation, up to a limit', async () => {
    await locker.using(`${key}-other`, () => Promise.resolve());
    const countRejected = injectError(proxy, 'create', NO_NODE, { containing: '-lock-', times: 5, isApplied: false });
    const lease = await locker.acquire(key);
    expect(countRejected()).toBe(5);
    expect(await fixture.queue(key)).toHaveLength(1);
    await lease.release();
    injectError(proxy, 'create', NO_NODE, { containing: '-lock-', isApplied: false });
    await expect(locker.tryAcquire(`${key}-2`)).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'not-applied' });
  });

  describe('with a missing permission', () => {
    it('leaves no node in a queue that it cannot read', async () => {
      // A lock would create a container node, which the server deletes with its permissions once it is empty.
      await fixture.admin.createPath(`/locks/${key}`);
      await locker.using(key, () => Promise.resolve());
      await fixture.admin.setPermissions(`/locks/${key}`, 'cda');
      for (let i = 0; i < 2; i++)
        await expect(locker.tryAcquire(key)).rejects.toMatchObject({ code: 'LOCK_BACKEND', transient: false });
      await pollUntil('no node is left', async () => (await fixture.admin.childCount(`/locks/${key}`)) === 0);
    });

    it('reports a denied deletion, and deletes the node once the permission is restored', async () => {
      const { signal } = new AbortController();
      const owner = { owner: randomUUID(), leaseMs: 10_000, turns: 1, mode: 'exclusive' as const };
      const hold = await fixture.open(proxy.url).acquire({ ...owner, key, signal, mayWait: false });
      if (isBusy(hold)) throw new Error('Expected a grant, but the key is busy.');
      await fixture.admin.setPermissions(`/locks/${key}`, 'rwca');
      await expect(hold.release({ used: 1 })).rejects.toMatchObject({
        code: 'LOCK_BACKEND',
        message: expect.stringContaining('ZooKeeper denied access to a znode'),
        cause: { message: 'ZooKeeper returned error noAuth (-102).' },
      });
      expect(await fixture.queue(key)).toHaveLength(1);
      await fixture.admin.setPermissions(`/locks/${key}`, 'rwcda');
      await pollUntil('the node is deleted', async () => (await fixture.queue(key)).length === 0);
    });
  });

  it('does not reuse a node that is still being deleted for the next request of the same owner', async () => {
    const request = { ...{ key, owner: randomUUID(), leaseMs: 10_000, turns: 1 }, mode: 'exclusive' as const };
    const { signal } = new AbortController();
    const backend = fixture.open(proxy.url);
    const holder = await fixture.locker().acquire(key);
    const refusal = createErrorFilter('remove', THROTTLED, { times: 6, isApplied: false });
    proxy.filter(refusal.filter);
    expect(isBusy(await backend.acquire({ ...request, signal, mayWait: false }))).toBe(true);
    const [, oldNode] = await fixture.queue(key);
    const cut = new Promise<void>((resolve) => {
      proxy.filter((direction, chunk) => {
        if (direction === 'toClient' || !containsRequest(chunk, 'create', '-lock-'))
          return refusal.filter(direction, chunk);
        proxy.filter(refusal.filter);
        setImmediate(() => {
          proxy.cut();
          resolve();
        });
        return undefined;
      });
    });
    const waiting = backend.acquire({ ...request, signal, mayWait: true });
    await cut;
    await holder.release();
    expect(isBusy(await waiting)).toBe(false);
    await pollUntil('the old node is deleted', async () => !(await fixture.queue(key)).includes(oldNode as string));
    expect(await fixture.queue(key)).toHaveLength(1);
  });
});
