import { randomUUID } from 'node:crypto';
import client from 'node-zookeeper-client';
import { openZookeeper } from '../../../../lib/backends/zookeeper/zookeeper.options.js';
import type { LockBackend } from '../../../../lib/core/contract/backend.js';
import { every, Locker } from '../../../../lib/core/index.js';
import { ZookeeperAdmin } from '../../../support/clients/zookeeper-admin.js';
import { listenForWarnings } from '../../../support/core/fixture.js';
import { ZookeeperFixture } from '../../../support/fixtures/zookeeper.fixture.js';
import { injectError } from '../../../support/proxy/zookeeper-messages.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const SESSION_MS = 2_000;
const UNIMPLEMENTED = -6;
/** The timeout for the removal of an empty container node. The server checks for them every second. */
const RECLAIM_MS = 10_000;

describe('zookeeper: znodes and sessions on the server', () => {
  let fixture: ZookeeperFixture;
  let key: string;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(SESSION_MS, { maxSessionTimeout: '4000' });
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterAll(() => fixture.stop());

  it("creates one node per holder, with Curator's name format, and derives the token from its czxid", async () => {
    const lease = await fixture.locker().acquire(key);
    const [ownNode, ...others] = await fixture.queue(key);
    expect(others).toEqual([]);
    expect(ownNode).toMatch(new RegExp(`^/locks/${key}/_c_[0-9a-f-]{36}-lock-\\d{10}$`));
    expect(lease.token).toBe((await fixture.admin.getCzxid(ownNode as string)) << 12n);
    await lease.release();
    expect(await fixture.queue(key)).toEqual([]);
  });

  it('creates one node for all readers of a process and one per permit, with the mode in the name', async () => {
    const locker = fixture.locker();
    const readers = await Promise.all([1, 2, 3].map(() => locker.acquire(key, { mode: 'shared' })));
    const permits = await Promise.all([1, 2].map(() => locker.acquire(`${key}-5`, { permits: 5 })));
    const [ownNode, ...others] = await fixture.queue(key);
    expect(others).toEqual([]);
    expect(ownNode).toMatch(/\/_c_[0-9a-f-]{36}-shared-lock-\d{10}$/);
    const permitNode = expect.stringMatching(/\/_c_[0-9a-f-]{36}-permits5-shared-lock-\d{10}$/);
    expect(await fixture.queue(`${key}-5`)).toEqual([permitNode, permitNode]);
    for (const lease of [...readers, ...permits]) expect(await lease.release()).toEqual({ released: true });
    expect([...(await fixture.queue(key)), ...(await fixture.queue(`${key}-5`))]).toEqual([]);
  });

  it('uses one session, with one session node, for all locks of a backend', async () => {
    const backend = fixture.open();
    const lockers = [new Locker(backend), new Locker(backend)];
    const before = await fixture.sessions();
    const leases = await Promise.all(
      lockers.flatMap((locker, i) => [1, 2, 3].map((n) => locker.acquire(`${key}-${String(i)}-${String(n)}`))),
    );
    expect(await fixture.sessions()).toBe(before + 1);
    await Promise.all(leases.map((lease) => lease.release()));
  });

  it("recreates a key's node after the server has removed it as unused", async () => {
    const locker = fixture.locker();
    const { token } = await locker.using(key, (lease) => Promise.resolve(lease));
    await pollUntil(
      'the server has removed the node',
      async () => !(await fixture.admin.children('/locks')).includes(key),
      RECLAIM_MS,
    );
    const again = await locker.acquire(key);
    expect(again.token).toBeGreaterThan(token);
    await again.release();
  }, 30_000);

  it("removes a key's node on the last release with `containers: false`", async () => {
    const locker = fixture.locker({ url: fixture.url, containers: false });
    const lease = await locker.acquire(key);
    expect(await fixture.admin.children('/locks')).toContain(key);
    await lease.release();
    await pollUntil('the node is removed', async () => !(await fixture.admin.children('/locks')).includes(key));
  });

  it("tries a container only once if the server lacks support, and then removes a key's node on the last release", async () => {
    const proxy = await fixture.proxy();
    const countRequests = injectError(proxy, 'createContainer', UNIMPLEMENTED);
    const locker = fixture.locker(proxy.url);
    for (const name of [key, `${key}-2`]) await locker.using(name, () => Promise.resolve());
    expect(countRequests()).toBe(1);
    await pollUntil(
      'both nodes are gone',
      async () => !(await fixture.admin.children('/locks')).some((name) => name.startsWith(key)),
      RECLAIM_MS,
    );
  });

  it('creates all nodes below the chroot, and creates a missing chroot', async () => {
    const url = fixture.url.replace('?', `/teams/${key}?`);
    const lease = await fixture.locker({ url, root: '/orders/locks' }).acquire('a/b %');
    expect(await fixture.admin.children(`/teams/${key}/orders/locks`)).toEqual(
      expect.arrayContaining(['a%2Fb%20%25', '%sessions']),
    );
    await lease.release();
  });

  it.each([
    ['creates locks at the top level with `root: /`', '', { root: '/' }],
    ['allows `pathOf` to return top-level paths', '', { pathOf: (name: string) => `/${name}` }],
    ['resolves `root: /` to the chroot', '/top', { root: '/' }],
  ])('%s', async (_what, chroot, options) => {
    const lease = await fixture.locker({ url: fixture.url.replace('?', `${chroot}?`), ...options }).acquire(key);
    expect(await fixture.admin.children(`${chroot}/${key}`)).toHaveLength(1);
    expect(await lease.release()).toEqual({ released: true });
  });

  it('runs a job although `pathOf` knows only the key of its lock', async () => {
    const locker = fixture.locker({ url: fixture.url, pathOf: () => `/${key}` });
    await locker.job(key, every(60_000)).ring(() => undefined);

    expect((await locker.jobStatus(key)).lastRun).toMatchObject({ outcome: 'done', pid: process.pid });
  });

  it.each(['/', '', 'a', '/a/', '/a b'])('rejects the invalid lock path %j', async (path) => {
    const locker = fixture.locker({ url: fixture.url, pathOf: () => path });
    await expect(locker.tryAcquire(key)).rejects.toMatchObject({ code: 'LOCK_OPTIONS', option: 'pathOf' });
  });

  it('emits no warning when `minHold` keeps many locks after their release', async () => {
    const warnings = listenForWarnings();
    const locker = fixture.locker();
    const names = Array.from({ length: 12 }, (_, i) => `${key}-${i}`);
    await Promise.all(names.map((name) => locker.using(name, { minHold: '3s' }, () => Promise.resolve())));
    const kept = await Promise.all(names.map((name) => fixture.queue(name)));
    expect(kept.map(({ length }) => length)).toEqual(names.map(() => 1));
    await Promise.all(names.map((name) => fixture.untilQueued(name, 0)));
    warnings.stop();
    expect(warnings.seen).toEqual([]);
  });

  it('needs no write permission above the chroot', async () => {
    const [above, chroot] = [`/above-${key}`, `/above-${key}/ours`];
    await fixture.admin.createPath(above);
    await fixture.admin.createPath(chroot);
    await fixture.admin.setPermissions(above, 'r');
    const lease = await fixture.locker(fixture.url.replace('?', `${chroot}?`)).acquire(key);
    expect(await fixture.admin.children(`${chroot}/locks/${key}`)).toHaveLength(1);
    await lease.release();
  });

  it('restricts nodes to the credentials that created them, and tells other users how to fix the error', async () => {
    const url = (user: string): string => fixture.url.replace('//', `//${user}@`).replace('?', `/secured-${key}?`);
    const lease = await fixture.locker(url('shop:canary')).acquire('order');
    const owner = await ZookeeperAdmin.connect(fixture.server.address, 'shop:canary');
    for (const path of await owner.tree(`/secured-${key}`))
      expect(await owner.getAcl(path)).toEqual([expect.stringMatching(/^digest:shop:\S+ 31$/)]);
    await owner.close();
    for (const other of [url('shop:wrong'), fixture.url.replace('?', `/secured-${key}?`)]) {
      const attempt = fixture.locker(other).tryAcquire('order');
      await expect(attempt).rejects.toMatchObject({
        code: 'LOCK_BACKEND',
        outcome: 'not-applied',
        transient: false,
        message: expect.stringContaining('Use the credentials that created those znodes'),
      });
    }
    const shared = fixture.locker(url('shop:canary'));
    expect(await shared.tryAcquire('order')).toBeUndefined();
    await lease.release();
  });

  it('accepts a default server with strict', async () => {
    const locker = new Locker(fixture.open({ url: fixture.url }), { strict: true });
    await locker.ping();
    expect(await locker.using(key, () => 'locked')).toBe('locked');
  });

  it('warns if the server shortens the session timeout, and bases leases on the negotiated value', async () => {
    const warnings: string[] = [];
    const backend = fixture.open({ url: fixture.url, session: '9s', onWarning: (warning) => warnings.push(warning) });
    const lease = await new Locker(backend).acquire(key);
    expect(warnings).toEqual([expect.stringContaining('a session timeout of 4000 ms instead of 9000 ms')]);
    expect(lease.remainingMs).toBeLessThanOrEqual(4_000 * (2 / 3));
    await lease.release();
  });

  describe('a queue that runs out of sequence numbers', () => {
    const open = (maxSequence: number): LockBackend =>
      openZookeeper({ url: fixture.url }, client.createClient, maxSequence);

    it('restarts at the same path after all its waiters have been served', async () => {
      const lockers = [new Locker(open(3)), new Locker(open(3))];
      let activeHolders = 0;
      const tokens: bigint[] = [];
      await Promise.all(
        Array.from({ length: 30 }, (_, i) =>
          (lockers[i % 2] as Locker).using(key, { wait: '20s', handOver: false }, async ({ token }) => {
            expect(++activeHolders).toBe(1);
            tokens.push(token);
            await Promise.resolve();
            activeHolders--;
          }),
        ),
      );
      expect(tokens).toEqual(tokens.toSorted((a, b) => (a < b ? -1 : 1)));
      const [last] = await Promise.all(lockers.map(async (locker) => (await locker.acquire(`${key}-2`)).release()));
      expect(last).toEqual({ released: true });
      await Promise.all(lockers.map((locker) => locker.close()));
    }, 60_000);

    it('is busy for tryAcquire(), which leaves no node behind', async () => {
      const [holder, other] = [new Locker(open(0)), new Locker(open(0))];
      const first = await holder.acquire(key);
      const second = await holder.tryAcquire(`${key}-none`);
      await second?.release();
      // The next sequence number exceeds the maximum.
      expect(await other.tryAcquire(key)).toBeUndefined();
      expect(await fixture.queue(key)).toHaveLength(1);
      await first.release();
      const after = await other.tryAcquire(key);
      expect(await fixture.queue(key)).toEqual([expect.stringMatching(/0000000000$/)]);
      await after?.release();
      await Promise.all([holder.close(), other.close()]);
    });
  });
});
