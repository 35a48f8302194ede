import { randomUUID } from 'node:crypto';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { zookeeper } from '../../../../lib/backends/zookeeper/index.js';
import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
} from '../../../../lib/core/contract/backend.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { countHandshakes } from '../../../support/proxy/zookeeper-messages.js';
import { ZookeeperServer } from '../../../support/servers/zookeeper-server.js';

let key: string;

function request(): AcquireRequest {
  return {
    ...{ key, owner: randomUUID(), leaseMs: 10_000, turns: 1, mode: 'exclusive', mayWait: false },
    signal: new AbortController().signal,
  };
}

describe('zookeeper: close()', () => {
  let server: ZookeeperServer;
  let proxy: TcpProxy;
  let handshakes: () => number;
  let other: LockBackend;

  beforeAll(async () => {
    server = await ZookeeperServer.start();
  }, 120_000);

  beforeEach(async () => {
    key = randomUUID();
    proxy = await TcpProxy.start(server.url);
    handshakes = countHandshakes(proxy);
    other = zookeeper({ url: `${server.url}?session=2s` });
  });

  afterEach(async () => {
    await other.close?.();
    await proxy.close();
  });

  afterAll(() => server.stop());

  it('ends the session over the existing connection, which releases its locks immediately', async () => {
    const backend = zookeeper({ url: `${proxy.url}?session=10s` });
    expect(isBusy(await backend.acquire(request()))).toBe(false);
    await backend.close?.();
    expect(isBusy(await other.acquire(request()))).toBe(false);
    expect(handshakes()).toBe(1);
  });

  it('reconnects to end the session if the connection is lost', async () => {
    const backend = zookeeper({ url: `${proxy.url}?session=10s` });
    expect(isBusy(await backend.acquire(request()))).toBe(false);
    const lost = proxy.dropNextReply();
    await Promise.all([backend.close?.(), lost]);
    expect(isBusy(await other.acquire(request()))).toBe(false);
    expect(handshakes()).toBe(2);
  });

  it('does not wait for an unresponsive server', async () => {
    const backend = zookeeper({ url: `${proxy.url}?session=10s` });
    expect(isBusy(await backend.acquire(request()))).toBe(false);
    proxy.blackhole('both');
    await backend.close?.();
    expect(isBusy(await other.acquire(request()))).toBe(true);
  });

  it.each(['immediately', 'in the next tick', 'while connecting'])(
    'cancels the first request and leaves no lock when called %s',
    async (when) => {
      const backend = zookeeper({ url: `${proxy.url}?session=2s` });
      const acquiring = backend.acquire(request()).then(isBusy, () => undefined);
      if (when === 'in the next tick') await setImmediate();
      if (when === 'while connecting') await pollUntil('the handshake starts', () => Promise.resolve(handshakes() > 0));
      await backend.close?.();
      await acquiring;
      expect(isBusy(await other.acquire(request()))).toBe(false);
    },
  );

  it('allows the backend to be reopened, and a waiter then survives a session expiry', async () => {
    const backend = zookeeper({ url: `${proxy.url}?session=1s` });
    expect(isBusy(await backend.acquire(request()))).toBe(false);
    await backend.close?.();
    const holder = await other.acquire(request());
    let waiting: Promise<Hold | Busy> | undefined;
    const isQueued = new Promise<void>((resolve) => {
      waiting = backend.acquire({ ...request(), mayWait: true, onQueued: resolve });
    });
    await isQueued;
    proxy.blackhole('both');
    await sleep(1_000);
    await proxy.heal();
    if (!isBusy(holder)) await holder.release({ used: 1 });
    expect(await waiting).toMatchObject({ count: 1 });
    await backend.close?.();
  });

  it('does not connect if the backend was never used', async () => {
    const backend = zookeeper({ url: `${proxy.url}?session=2s` });
    await backend.close?.();
    expect(handshakes()).toBe(0);
  });
});
