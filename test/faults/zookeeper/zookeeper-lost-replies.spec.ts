import { randomUUID } from 'node:crypto';
import { type Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import type { Direction } from '../../support/proxy/toxic.js';
import { cutAtByte } from '../../support/proxy/toxics.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { containsRequest } from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';

const BYTES_APART = rounds('bytesBetweenCuts');

/** F22-F24: the connection breaks before the reply arrives, or before the server has received the whole request. */
describe('zookeeper: a connection is cut', () => {
  let fixture: ZookeeperFixture;
  let proxy: TcpProxy;
  let locker: Locker;
  let key: string;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(4_000);
  }, 120_000);
  beforeEach(async () => {
    key = randomUUID();
    proxy = await fixture.proxy();
    locker = await ensureConnected(fixture.locker(proxy.url));
  });
  afterEach(() => locker.close());
  afterAll(() => fixture.stop());

  /**
   * Cuts the connection after `bytes` have passed in one direction, counted from the request to create a lock node.
   *
   * @returns a function that removes the fault and reports whether the connection was cut
   */
  function cutAfter(bytes: number, direction: Direction): () => boolean {
    let isCut = false;
    const since = (request: Buffer): boolean => containsRequest(request, 'create', '-lock-');
    const onCut = (): void => void (isCut = true);
    const added = proxy.add(cutAtByte({ direction, byte: bytes + 1, since, times: 1, onCut }));
    return () => {
      added.remove();
      return isCut;
    };
  }

  it.each(['toClient', 'toServer'] as const)(
    'at any byte sent %s during an acquisition: creates exactly one node, holds it, and deletes it on release',
    async (direction) => {
      let [bytes, isCut] = [0, true];
      for (; isCut; bytes += BYTES_APART) {
        const name = `${key}-${direction}-${String(bytes)}`;
        const wasCut = cutAfter(bytes, direction);
        const lease = await locker.acquire(name, { wait: '10s' });
        isCut = wasCut();
        const [ownNode, ...otherNodes] = await fixture.queue(name);
        expect(otherNodes).toEqual([]);
        expect(lease.token).toBe((await fixture.admin.getCzxid(ownNode as string)) << 12n);
        expect(await lease.release()).toEqual({ released: true });
        expect(await fixture.queue(name)).toEqual([]);
      }
      expect(bytes).toBeGreaterThan(100);
    },
    timeoutForRounds(120_000),
  );

  it('before the reply to a release: reports success, and does not affect the next holder', async () => {
    const lease = await locker.acquire(key);
    const next = fixture.locker().acquire(key, { wait: '10s' });
    await fixture.untilQueued(key, 2);
    const lost = proxy.dropNextReply((request) => containsRequest(request, 'remove'));
    const released = lease.release();
    await lost;
    const held = await next;
    expect(await released).toEqual({ released: true });
    held.assertHeld();
    expect(await fixture.queue(key)).toHaveLength(1);
    expect(await held.release()).toEqual({ released: true });
  });

  it('before the reply to an acquisition, until the caller gives up: frees the key soon after reconnecting', async () => {
    // Creates the parent node.
    await locker.using(key, () => Promise.resolve());
    proxy.refuse();
    const lost = proxy.dropNextReply((request) => containsRequest(request, 'create'));
    await expect(locker.acquire(key, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown' });
    await lost;
    expect(await fixture.queue(key)).toHaveLength(1);
    await proxy.heal();
    await pollUntil('the key is free', async () => (await fixture.queue(key)).length === 0);
    const next = await locker.acquire(key, { wait: 0 });
    expect(await next.release()).toEqual({ released: true });
  });

  it('before an acquisition: does not send the failed request after reconnecting', async () => {
    proxy.refuse();
    proxy.cut();
    await expect(locker.acquire(key, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
    let created = 0;
    await proxy.heal();
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' && containsRequest(chunk, 'create', key)) created++;
      return chunk;
    });
    await locker.using('another', () => Promise.resolve());
    expect(created).toBe(0);
    expect(await fixture.queue(key)).toEqual([]);
  });

  it('while a caller leaves the queue: leaves no node behind', async () => {
    const lease = await fixture.locker().acquire(key);
    const controller = new AbortController();
    const waiting = locker.acquire(key, { wait: '10s', signal: controller.signal });
    await fixture.untilQueued(key, 2);
    const lost = proxy.dropNextReply((request) => containsRequest(request, 'remove'));
    controller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await lost;
    await fixture.untilQueued(key, 1);
    expect(await lease.release()).toEqual({ released: true });
    expect(await fixture.queue(key)).toEqual([]);
  });

  it('while a caller waits: keeps its position, and notices a release during the outage', async () => {
    const [first, second, third] = [fixture.locker(), locker, fixture.locker()];
    const lease = await first.acquire(key);
    const turns: string[] = [];
    const waiting = second.using(key, { wait: '10s' }, () => Promise.resolve(turns.push('second')));
    await fixture.untilQueued(key, 2);
    const last = third.using(key, { wait: '10s' }, () => Promise.resolve(turns.push('third')));
    await fixture.untilQueued(key, 3);
    proxy.refuse();
    proxy.cut();
    await lease.release();
    await proxy.heal();
    await Promise.all([waiting, last]);
    expect(turns).toEqual(['second', 'third']);
    expect(await fixture.queue(key)).toEqual([]);
  });
});
