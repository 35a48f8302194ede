import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { type AcquireRequest, isBusy } from '../../../lib/core/contract/backend.js';
import { now, periodSince } from '../../support/timing/period.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilLost } from '../../support/until-lost.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import {
  buildReply,
  containsRequest,
  countRequests,
  countHandshakes,
  splitMessages,
  overrideSessionTimeout,
} from '../../support/proxy/zookeeper-messages.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';

const SESSION_MS = 3_000;
const SESSION_EXPIRED = -112;

function blockEventLoop(ms: number): void {
  const end = performance.now() + ms;
  while (performance.now() < end);
}

describe('zookeeper: proof that a session is alive', () => {
  let fixture: ZookeeperFixture;
  let proxy: TcpProxy;
  let key: string;

  const request = (overrides: Partial<AcquireRequest> = {}): AcquireRequest => ({
    ...{ key, owner: randomUUID(), leaseMs: 10_000, turns: 1, mode: 'exclusive', mayWait: false },
    signal: new AbortController().signal,
    ...overrides,
  });

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(SESSION_MS);
  }, 120_000);
  beforeEach(async () => {
    key = randomUUID();
    proxy = await fixture.proxy();
  });
  afterAll(() => fixture.stop());

  it('releases a lost lease whose session is still alive, so that others get the key', async () => {
    const locker = fixture.locker(proxy.url);
    await retryOnStall(async () => {
      const lease = await locker.acquire(key, { wait: '20s' });
      const handshakes = countHandshakes(proxy);
      const blockedAt = now();
      // Blocks for longer than the lease is valid, but for less than the session timeout.
      blockEventLoop(lease.remainingMs + 1);
      expect(await untilLost(lease)).toMatchObject({ code: 'LOCK_LOST' });
      const next = await fixture.locker().acquire(key, { wait: '20s' });
      expect(next.token).toBeGreaterThan(lease.token);
      expect(await next.release()).toEqual({ released: true });
      // The client gives the session up unless a heartbeat is answered within the safety margin, a fifteenth of the
      // session. The client and the server can each use half of that.
      if (handshakes() > 0)
        throw new TimingFailure('The session ended with the lease', {
          delayMs: SESSION_MS / 30,
          during: [periodSince(blockedAt)],
          withinMs: SESSION_MS / 15,
        });
    });
  }, 120_000);

  it('answers a ping with a new write, not with one that was already in flight', async () => {
    const backend = fixture.open(proxy.url);
    await backend.acquire(request());
    await backend.ping();
    const requested = countRequests(proxy, 'setData');
    proxy.blackhole('toClient');
    const older = backend.ping();
    await pollUntil('the write is in flight', () => Promise.resolve(requested() > 0));
    const newer = backend.ping();
    const healed = proxy.heal();
    const requestedAfterwards = countRequests(proxy, 'setData');
    await Promise.all([healed, older, newer]);
    expect(requestedAfterwards()).toBeGreaterThan(0);
  });

  it('does not mistake a node of an earlier session for one of the current session', async () => {
    const requested = request();
    const backend = fixture.open(proxy.url);
    await fixture.locker().using(key, () => Promise.resolve());
    proxy.filter((direction, chunk) => {
      if (direction === 'toClient' || !containsRequest(chunk, 'create', '-lock-')) return chunk;
      setImmediate(() => {
        proxy.filter((_direction, later) => later);
        proxy.cut();
      });
      return undefined;
    });
    const foreign = await fixture.admin.createEphemeralSequential(`/locks/${key}/_c_${requested.owner}-lock-`);
    const hold = await backend.acquire(requested);
    expect(isBusy(hold)).toBe(false);
    const [ownNode, ...otherNodes] = await fixture.queue(key);
    expect(ownNode).not.toBe(foreign);
    expect(otherNodes).toEqual([]);
  });

  it('discards a grant that arrives together with a session expiry, and acquires in the next session', async () => {
    const backend = fixture.open(proxy.url);
    await backend.ping();
    await fixture.locker().using(key, () => Promise.resolve());
    const heartbeatId = await new Promise<number>((resolve) => {
      proxy.filter((direction, chunk) => {
        if (direction === 'toClient' || !containsRequest(chunk, 'setData')) return chunk;
        resolve(chunk.readInt32BE(4));
        return undefined;
      });
    });
    let isRequested = false;
    let retries = 0;
    const replies: Buffer[] = [];
    proxy.filter((direction, chunk) => {
      isRequested ||= direction === 'toServer' && containsRequest(chunk, 'create', '-lock-');
      if (direction === 'toServer' || !isRequested) return chunk;
      replies.push(...splitMessages(chunk));
      // Waits for both replies: to `create` and to `getChildren`.
      if (replies.length < 2) return undefined;
      proxy.filter((laterDirection, later) => {
        if (laterDirection === 'toServer' && containsRequest(later, 'create', '-lock-')) retries++;
        return later;
      });
      return Buffer.concat([...replies, buildReply(heartbeatId, { error: SESSION_EXPIRED })]);
    });
    const hold = await backend.acquire(request({ mayWait: true }));
    expect(replies).toHaveLength(2);
    // A slow machine may need more than one retry.
    expect(retries).toBeGreaterThan(0);
    if (isBusy(hold)) throw new Error('Expected a grant, but the key is busy.');
    expect(hold.isLost).toBe(false);
    await fixture.untilQueued(key, 1);
    const [ownNode] = await fixture.queue(key);
    expect(hold.first).toBe((await fixture.admin.getCzxid(ownNode as string)) << 12n);
  });

  it('notifies holders outside the async context of any request', async () => {
    const requests = new AsyncLocalStorage<string>();
    const backend = fixture.open(proxy.url);
    await requests.run('the first', () => backend.ping());
    const hold = await backend.acquire(request());
    if (isBusy(hold)) throw new Error('Expected a grant, but the key is busy.');
    const notified = new Promise((resolve) => {
      hold.watch?.({ suspected: () => resolve([requests.getStore()]), ended: () => undefined });
    });
    proxy.cut();
    expect(await notified).toEqual([undefined]);
  });

  it('keeps sending heartbeats after a warning listener throws', async () => {
    overrideSessionTimeout(proxy, SESSION_MS / 2);
    const onWarning = (): void => {
      throw new Error('a bug of the listener');
    };
    const backend = fixture.open({ url: proxy.url, onWarning });
    await expect(backend.acquire(request())).rejects.toMatchObject({ cause: { message: 'a bug of the listener' } });
    const heartbeats = countRequests(proxy, 'setData');
    await pollUntil('several heartbeats were sent', () => Promise.resolve(heartbeats() > 2));
    expect(isBusy(await backend.acquire(request()))).toBe(false);
  });
});
