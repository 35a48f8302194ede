import { randomUUID } from 'node:crypto';
import client from 'node-zookeeper-client';
import { openZookeeper } from '../../../lib/backends/zookeeper/zookeeper.options.js';
import { type Busy, type Hold, isBusy, type LockBackend, type LockMode } from '../../../lib/core/contract/backend.js';
import { ZookeeperAdmin } from '../../support/clients/zookeeper-admin.js';
import { RELAXED_LIMITS, ZookeeperEnsemble } from '../../support/servers/zookeeper-ensemble.js';
import type { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

/** How far one server lags behind the others. */
const LAG_MS = 400;

/** The default allows 1 s for connecting, which a stalled server can exceed. No test here checks timing. */
const OPERATION_TIMEOUT_MS = 10_000;

describe('zookeeper: decisions that need the current queue', () => {
  let ensemble: ZookeeperEnsemble;
  let leader: ZookeeperServer;
  let admin: ZookeeperAdmin;
  let key: string;
  const opened: LockBackend[] = [];

  beforeAll(async () => {
    // With the strict limits, a short stall on top of the lag would make the leader drop its follower.
    const configs = [RELAXED_LIMITS, RELAXED_LIMITS, RELAXED_LIMITS];
    ensemble = await ZookeeperEnsemble.start({ partitionable: true, configs });
    leader = await ensemble.leader();
    admin = await ZookeeperAdmin.connect(leader.address);
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterEach(async () => {
    await ensemble.heal();
    for (const backend of opened.splice(0)) await backend.close?.();
  });
  afterAll(async () => {
    await admin.close();
    await ensemble.stop();
  });

  function open(server: ZookeeperServer, maxSequence?: number): LockBackend {
    const options = { url: `${server.url}?session=30s` };
    const backend = openZookeeper(options, client.createClient, maxSequence);
    backend.setOperationTimeout?.(OPERATION_TIMEOUT_MS);
    opened.push(backend);
    return backend;
  }

  function acquire(backend: LockBackend, mode: LockMode, onQueued = (): void => undefined): Promise<Hold | Busy> {
    const { signal } = new AbortController();
    const owner = randomUUID();
    return backend.acquire({ key, owner, leaseMs: 10_000, turns: 1, mode, mayWait: true, signal, onQueued });
  }

  async function acquireShared(backend: LockBackend): Promise<Hold> {
    return expectHold(await acquire(backend, 'shared'));
  }

  /** Resolves once the request is queued. */
  function enqueue(backend: LockBackend, mode: LockMode): Promise<{ readonly result: Promise<Hold | Busy> }> {
    return new Promise((resolve) => {
      const result = acquire(backend, mode, () => {
        resolve({ result });
      });
    });
  }

  it('admits no reader once a writer waits, even if the reader’s server has not seen the writer yet', async () => {
    const lagging = await ensemble.follower();
    const reader = await acquireShared(open(lagging));
    expect(await reader.admits?.()).toBe(true);
    ensemble.delay(lagging, LAG_MS);
    const writer = await enqueue(open(leader), 'exclusive');
    expect(await reader.admits?.()).toBe(false);
    await reader.release({ used: 1 });
    expect(await expectHold(await writer.result).release({ used: 1 })).toBe(true);
  }, 30_000);

  it('admits no reader when the queue must be reset, and other readers get the key after the reset', async () => {
    const reader = await acquireShared(open(leader, 0));
    expect(await reader.admits?.()).toBe(true);
    const other = await enqueue(open(leader, 0), 'shared');
    expect(await reader.admits?.()).toBe(false);
    await reader.release({ used: 1 });
    expect(await expectHold(await other.result).release({ used: 1 })).toBe(true);
  }, 30_000);

  it('admits no reader after the reader’s node was deleted', async () => {
    const reader = await acquireShared(open(leader));
    const [name] = await admin.children(`/locks/${key}`);
    await admin.remove(`/locks/${key}/${name as string}`);
    expect(await reader.admits?.()).toBe(false);
  });

  it('abandons the hold of another client, even if this client’s server has not seen it yet', async () => {
    const lagging = await ensemble.follower();
    const other = open(lagging);
    await other.ping();
    ensemble.delay(lagging, LAG_MS);
    const { signal } = new AbortController();
    const owner = randomUUID();
    expectHold(
      await open(leader).acquire({ key, owner, leaseMs: 10_000, turns: 1, mode: 'exclusive', mayWait: false, signal }),
    );
    await other.abandon(key, owner);
    expect(await admin.children(`/locks/${key}`)).toEqual([]);
  }, 30_000);
});

function expectHold(result: Hold | Busy): Hold {
  if (isBusy(result)) throw new Error('The key is busy.');
  return result;
}
