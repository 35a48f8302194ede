import { randomUUID } from 'node:crypto';
import { CODES } from '../../../lib/backends/zookeeper/client/raw-client.js';
import type { LockBackend } from '../../../lib/core/index.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { injectError, containsRequest, containsSuccessReply } from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';

describe('zookeeper: marks', () => {
  let fixture: ZookeeperFixture;
  let proxy: TcpProxy;
  let backend: LockBackend;
  let key: string;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(4_000);
  }, 120_000);
  beforeEach(async () => {
    key = randomUUID();
    proxy = await fixture.proxy();
    backend = fixture.open(proxy.url);
    await backend.ping();
    // Creates the parent node of the marks.
    await backend.marks!.read(key);
  });
  afterAll(() => fixture.stop());

  it('recognises its own write after the reply is lost with the connection', async () => {
    const { marks } = backend;
    const first = proxy.dropNextReply((request) => containsRequest(request, 'create', key), {
      isReply: containsSuccessReply,
    });
    expect(await marks!.replace(key, undefined, 'begun')).toBe(true);
    await first;
    const second = proxy.dropNextReply((request) => containsRequest(request, 'setData', key), {
      isReply: containsSuccessReply,
    });
    expect(await marks!.replace(key, 'begun', 'done')).toBe(true);
    await second;
    expect((await marks!.read(key)).text).toBe('done');
  });

  it('finds its own write in the next session if the session expires before the reply', async () => {
    const count = injectError(proxy, 'create', CODES.sessionExpired, { times: 1, containing: key });
    expect(await backend.marks!.replace(key, undefined, 'done')).toBe(true);
    expect(count()).toBe(1);
    expect((await backend.marks!.read(key)).text).toBe('done');
  });

  it('reports an unknown outcome if the reply is lost and reconnecting fails, and a retry resolves it', async () => {
    const lost = proxy.dropNextReply((request) => containsRequest(request, 'create', key), {
      isReply: containsSuccessReply,
    });
    proxy.refuse();
    const replacing = backend.marks!.replace(key, undefined, 'done');
    await expect(replacing).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown', transient: true });
    await lost;
    await proxy.heal();
    expect(await backend.marks!.replace(key, undefined, 'done')).toBe(true);
    expect(await backend.marks!.replace(key, undefined, 'other')).toBe(false);
  });

  it('stores a mark outside the lock queue, and keeps it when the lock’s node is deleted', async () => {
    const { marks } = fixture.open({ url: fixture.url, containers: false });
    const locks = fixture.locker({ url: fixture.url, containers: false });
    expect(await marks!.replace(key, undefined, 'done')).toBe(true);
    await locks.using(key, { wait: 0 }, async () => {
      expect(await fixture.queue(key)).toHaveLength(1);
    });
    // Deletes the lock's node, and ends the session.
    await locks.close();
    expect((await marks!.read(key)).text).toBe('done');
  });

  it('reuses the node of an expired mark, so that a client that read the old mark cannot replace the new one', async () => {
    const { marks } = backend;
    expect(await marks!.replace(key, undefined, 'old', 1)).toBe(true);
    const path = `/locks/%marks/${key}`;
    const czxid = await fixture.admin.getCzxid(path);
    expect(czxid).toBeGreaterThan(0n);
    while ((await marks!.read(key)).text !== undefined);
    expect(await marks!.replace(key, undefined, 'new')).toBe(true);
    expect(await fixture.admin.getCzxid(path)).toBe(czxid);
  });
});
