import { randomUUID } from 'node:crypto';
import { CODES } from '../../../lib/backends/zookeeper/client/raw-client.js';
import type { LockBackend } from '../../../lib/core/index.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { answerWith, asksFor, confirms } from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperStage } from '../../support/stages/zookeeper.stage.js';

describe('zookeeper: the mark of a key', () => {
  let stage: ZookeeperStage;
  let proxy: TcpProxy;
  let backend: LockBackend;
  let key: string;

  beforeAll(async () => {
    stage = await ZookeeperStage.start(4_000);
  }, 120_000);
  beforeEach(async () => {
    key = randomUUID();
    proxy = await stage.proxy();
    backend = stage.open(proxy.url);
    await backend.ping();
    // The folder of the marks is there.
    await backend.marks!.read(key);
  });
  afterAll(() => stage.stop());

  it('a reply is lost with the connection: what was put is not taken for that of somebody else', async () => {
    const { marks } = backend;
    const first = proxy.dropNextReply((request) => asksFor(request, 'create', key), { isReply: confirms });
    expect(await marks!.replace(key, undefined, 'begun')).toBe(true);
    await first;
    const second = proxy.dropNextReply((request) => asksFor(request, 'setData', key), { isReply: confirms });
    expect(await marks!.replace(key, 'begun', 'done')).toBe(true);
    await second;
    expect((await marks!.read(key)).text).toBe('done');
  });

  it('the session ends before the reply comes: the next one finds what was put', async () => {
    const count = answerWith(proxy, 'create', CODES.sessionExpired, { times: 1, about: key });
    expect(await backend.marks!.replace(key, undefined, 'done')).toBe(true);
    expect(count()).toBe(1);
    expect((await backend.marks!.read(key)).text).toBe('done');
  });

  it('a reply is lost, and the way is closed: nobody knows whether it was put, and the next call tells', async () => {
    const lost = proxy.dropNextReply((request) => asksFor(request, 'create', key), { isReply: confirms });
    proxy.refuse();
    const put = backend.marks!.replace(key, undefined, 'done');
    await expect(put).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown', transient: true });
    await lost;
    await proxy.heal();
    expect(await backend.marks!.replace(key, undefined, 'done')).toBe(true);
    expect(await backend.marks!.replace(key, undefined, 'other')).toBe(false);
  });

  it('stands beside the lock: nobody waits for it, and it stays when the node of the lock is removed', async () => {
    const { marks } = stage.open({ url: stage.url, containers: false });
    const locks = stage.locker({ url: stage.url, containers: false });
    expect(await marks!.replace(key, undefined, 'done')).toBe(true);
    await locks.using(key, { wait: 0 }, async () => {
      expect(await stage.queue(key)).toHaveLength(1);
    });
    // It removes the node of the lock, and ends the session.
    await locks.close();
    expect((await marks!.read(key)).text).toBe('done');
  });

  it('that has ended keeps its node: who has read the old one does not replace the next', async () => {
    const { marks } = backend;
    expect(await marks!.replace(key, undefined, 'old', 1)).toBe(true);
    const path = `/locks/%marks/${key}`;
    const made = await stage.admin.czxidOf(path);
    expect(made).toBeGreaterThan(0n);
    while ((await marks!.read(key)).text !== undefined);
    expect(await marks!.replace(key, undefined, 'new')).toBe(true);
    expect(await stage.admin.czxidOf(path)).toBe(made);
  });
});
